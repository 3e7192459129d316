// Package conchtest runs the conch command in the tests of cmd/conch. To test a program
// that uses Conch, see package github.com/conchlock/conch/conchtest instead.
package conchtest

import (
	"bytes"
	"cmp"
	"errors"
	"go/build"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/pulse"
)

// AsConch is the environment variable that makes a test binary behave as conch.
const AsConch = "CONCH_TEST_RUN_AS_CONCH"

// Main runs the tests of a package, and ends the process. What they start from their own
// binary behaves as conch, whose main function is given: so commands that start
// themselves again can be tested as they are.
func Main(m *testing.M, conch func()) {
	// Fuzz workers and the tests of deliberate mistakes inherit the variable, but go test starts them.
	if byGoTest := len(os.Args) > 1 && strings.HasPrefix(os.Args[1], "-test."); os.Getenv(AsConch) != "" && !byGoTest {
		conch()
	}
	os.Setenv(AsConch, "1")
	dir, err := os.MkdirTemp("", "conch") // for the sockets of peers that name none
	if err != nil {
		panic(err)
	}
	os.Setenv("XDG_RUNTIME_DIR", dir)
	if err := moveHome(dir); err != nil {
		panic(err)
	}
	code := pulse.Main(m)
	os.RemoveAll(dir)
	os.Exit(code)
}

// moveHome keeps the tests away from the user's own peer, whose socket is in the home directory.
// The go command keeps its caches and settings.
func moveHome(dir string) error {
	cache, _ := os.UserCacheDir()
	config, _ := os.UserConfigDir()
	return errors.Join(
		os.Setenv("GOCACHE", cmp.Or(os.Getenv("GOCACHE"), filepath.Join(cache, "go-build"))),
		os.Setenv("GOENV", cmp.Or(os.Getenv("GOENV"), filepath.Join(config, "go", "env"))),
		os.Setenv("GOPATH", build.Default.GOPATH),
		os.Setenv("XDG_CACHE_HOME", cache),
		os.Setenv("HOME", dir),
		os.Setenv("USERPROFILE", dir), // for Windows
	)
}

// Run runs a command line in this process.
func Run(t *testing.T, root *cobra.Command, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, errOut bytes.Buffer
	code, _ = exit.Run(t.Context(), root, args, strings.NewReader(""), &out, &errOut)
	return code, out.String(), errOut.String()
}

// Refuses wants a command line to be refused with a code, and with these words.
func Refuses(t *testing.T, root *cobra.Command, line string, code int, want string) {
	t.Helper()
	got, stdout, stderr := Run(t, root, strings.Fields(line)...)
	if got != code || !strings.Contains(stderr, want) {
		t.Errorf("conch %s: exit %d, stderr %q; want exit %d, %q", line, got, stderr, code, want)
	}
	if stdout != "" {
		t.Errorf("conch %s: stdout %q, want nothing", line, stdout)
	}
}

// Wait waits until a condition on other processes holds. Its limit is but a safety
// net, for a word on what was missing.
func Wait(t *testing.T, what string, holds func() bool) {
	t.Helper()
	limit, tick := time.After(5*time.Minute), time.Tick(10*time.Millisecond)
	for !holds() {
		select {
		case <-tick:
		case <-limit:
			t.Fatalf("waited in vain for %s", what)
		}
	}
}
