// Package overlay runs tests over code that was broken on purpose, to show that
// they can fail. The code itself stays as it is, and has no switches.
package overlay

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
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

// A mutant is the code with edits. It links the tests of each package once, into dir.
type mutant struct {
	edits []Edit
	dir   string
}

// test runs the tests of the package in the directory pkg, and returns what they printed.
func (m mutant) test(pkg string, flags []string) (string, error) {
	binary := filepath.Join(m.dir, fmt.Sprintf("%x.test", pkg))
	if _, err := os.Stat(binary); err != nil {
		if out, err := Test(m.edits, "-c", "-o", binary, "-ldflags=-s -w", pkg); err != nil {
			return out, err
		}
	}
	return execute(pkg, binary, flags)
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
