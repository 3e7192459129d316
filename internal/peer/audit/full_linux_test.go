package audit

import (
	"log/slog"
	"os"
	"strings"
	"syscall"
	"testing"
)

// An entry for which the disk has only some room leaves nothing behind.
func TestDiskFillsWithinALine(t *testing.T) {
	l := New("a", t.TempDir(), slog.New(slog.DiscardHandler))
	// The limit below applies to all files of the process, so this one is by far the largest.
	before := strings.Repeat("{}\n", 1<<20)
	if err := os.WriteFile(l.path, []byte(before), 0o600); err != nil {
		t.Fatal(err)
	}
	var usual syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_FSIZE, &usual); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: uint64(len(before) + 20), Max: usual.Max}); err != nil {
		t.Fatal(err)
	}
	failed := l.End("done", End{Lock: "x"})
	if err := syscall.Setrlimit(syscall.RLIMIT_FSIZE, &usual); err != nil {
		t.Fatal(err)
	}
	if failed == nil {
		t.Error("the entry counts as written")
	}
	if after, err := os.ReadFile(l.path); err != nil || string(after) != before {
		t.Errorf("the log has gained %q, %v", strings.TrimPrefix(string(after), before), err)
	}
}
