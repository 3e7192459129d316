// Package overlay runs tests over code that was broken on purpose, to show that
// they can fail. The code itself stays as it is, and has no switches.
package overlay

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"time"

	"github.com/conchlock/conch/internal/testkit/longtest"
)

// Test runs "go test" with args at the level "all" while edits are in place, and returns what it
// printed. The error is nil if the tests passed.
func Test(edits []Edit, args ...string) (string, error) {
	dir, err := os.MkdirTemp("", "overlay")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(dir)
	overlay, err := write(dir, edits)
	if err != nil {
		return "", err
	}
	return execute(".", "go", append([]string{"test", "-vet=off", "-count=1", "-overlay", overlay}, args...))
}

// A build is the code with its edits, if any. It links the tests of each package once, into dir.
type build struct {
	edits []Edit
	dir   string

	linking sync.Mutex
}

// test runs the tests of the package in the directory pkg, and returns what they printed.
func (b *build) test(pkg string, flags []string) (string, error) {
	binary := filepath.Join(b.dir, fmt.Sprintf("%x.test", pkg))
	if out, err := b.link(pkg, binary); err != nil {
		return out, err
	}
	return execute(pkg, binary, flags)
}

// link makes the test binary unless it exists, and returns what the compiler printed.
func (b *build) link(pkg, binary string) (string, error) {
	b.linking.Lock()
	defer b.linking.Unlock()
	if _, err := os.Stat(binary); err == nil {
		return "", nil
	}
	// Compiling is faster without debug information. The flag leaves out dependencies, so their
	// cached builds stay usable.
	const compiler = "-gcflags=github.com/conchlock/conch/...=-dwarf=false"
	return Test(b.edits, "-c", "-o", binary, compiler, "-ldflags=-s -w", pkg)
}

func execute(dir, program string, args []string) (string, error) {
	cmd := exec.Command(program, args...)
	cmd.Dir = dir
	// The compiler and the linker are faster if they collect less garbage.
	cmd.Env = append(cmd.Environ(), longtest.All, "GOGC=400")
	cmd.WaitDelay = 5 * time.Second // Broken code may leave processes behind that keep the output open.
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// write puts the edited files into dir, and returns the file that lists them for -overlay.
func write(dir string, edits []Edit) (string, error) {
	edited, err := apply(edits)
	if err != nil {
		return "", err
	}
	replace := make(map[string]string)
	for file, code := range edited {
		replace[file] = filepath.Join(dir, fmt.Sprintf("edited%d.go", len(replace)))
		if err := os.WriteFile(replace[file], []byte(code), 0o600); err != nil {
			return "", err
		}
	}
	list, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	overlay := filepath.Join(dir, "overlay.json")
	return overlay, os.WriteFile(overlay, list, 0o600)
}
