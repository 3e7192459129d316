package state

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/sys/statedir"
)

func TestProbeFault(t *testing.T) {
	for errno, want := range map[syscall.Errno]bool{syscall.EROFS: true, syscall.EIO: true, syscall.EMFILE: false, syscall.EACCES: false, syscall.ENOENT: false} {
		if got := probeFault(&fs.PathError{Op: "open", Err: errno}); (got != nil) != want {
			t.Errorf("%v: got %v", errno, got)
		}
	}
}

func TestProbe(t *testing.T) {
	dir := t.TempDir()
	s, err := Open(dir, "a", Moment{Wall: time.Now()})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	past := time.Unix(1e9, 0)
	if err := errors.Join(os.Chtimes(s.file.path, past, past), s.Probe()); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(s.file.path); err != nil || !info.ModTime().Equal(past) {
		t.Errorf("the probe has written to the file: %v", err)
	}
	if !InUse(dir) {
		t.Error("the probe has unlocked the file")
	}
	if runtime.GOOS == "windows" || closeUnlocks { // Windows cannot move an open file.
		return
	}
	if err := os.Rename(s.file.path, filepath.Join(dir, "moved")); err != nil {
		t.Fatal(err)
	}
	if err := s.Probe(); !errors.Is(err, statedir.ErrRenamed) {
		t.Errorf("a file that was moved: %v", err)
	}
}
