//go:build unix

package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/child"
)

// readOneByte runs conch with both outputs in one pipe, whose reader leaves after the first byte.
// It calls then after that, and returns how conch has ended.
func readOneByte(t *testing.T, then func(), args ...string) syscall.WaitStatus {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd := child.Self(args...)
	cmd.Stdout, cmd.Stderr = w, w
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	w.Close()

	_, err = io.ReadFull(r, make([]byte, 1))
	r.Close()
	if err != nil {
		t.Errorf("conch %s prints nothing: %v", args[0], err)
	}
	then()

	if err := cmd.Wait(); cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return cmd.ProcessState.Sys().(syscall.WaitStatus)
}

// A reader such as grep -q leaves early, which must not change the exit code. Each answer here is
// larger than a pipe, so the reader always leaves before its end.
func TestShortAnswerOutlivesItsReader(t *testing.T) {
	t.Parallel()
	jobs := strings.Repeat("@daily ./"+strings.Repeat("a", 300)+"\n", 1000)
	for name, c := range map[string]struct {
		crontab string
		code    int
	}{
		"an answer":            {jobs, exit.OK},
		"warnings before it":   {strings.Repeat("# conch: unused\n\n", 2000) + jobs, exit.OK},
		"errors instead of it": {strings.Repeat("@reboot a\n", 1000), exit.Misused},
	} {
		file := filepath.Join(t.TempDir(), "crontab")
		if err := os.WriteFile(file, []byte("CRON_TZ=UTC\n"+c.crontab), 0o600); err != nil {
			t.Fatal(err)
		}
		status := readOneByte(t, func() {}, "cron", "shop", file, "--check", "--json")
		if status.ExitStatus() != c.code {
			t.Errorf("%s: conch ends with the code %d or the signal %d, want the code %d", name, status.ExitStatus(), status.Signal(), c.code)
		}
	}
}

// A watch would otherwise run forever, and a backup that is cut off would count as a success.
func TestStreamEndsWithItsReader(t *testing.T) {
	t.Parallel()
	_, addr := conchtest.Alone(t)
	for n := range 30 { // The backup must be larger than a pipe.
		lock := strings.Repeat("n", n+1)
		if code, _, stderr := runConch(t, "note", "set", lock, strings.Repeat("a", 4000), "--addr", addr); code != exit.OK {
			t.Fatal(stderr)
		}
	}
	if status := readOneByte(t, func() {}, "backup", "-", "--addr", addr); status.Signal() != syscall.SIGPIPE {
		t.Errorf("the backup ends with the code %d", status.ExitStatus())
	}

	change := func() { conchtest.Holding(t, addr) }
	if status := readOneByte(t, change, "locks", "--watch", "--addr", addr); status.Signal() != syscall.SIGPIPE {
		t.Errorf("the watch ends with the code %d", status.ExitStatus())
	}
}
