package state

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"
)

// closeUnlocks says that bbolt locks the state file with fcntl. A process loses such a lock when it
// closes any descriptor of the file.
var closeUnlocks = slices.Contains([]string{"aix", "android", "illumos", "solaris"}, runtime.GOOS)

// Probe fails if the file system of the state file has given up, or with fs.ErrNotExist if the file was
// moved or deleted. Probe never writes, because a write during a short outage of the storage leaves
// ext4 read-only, and a write during a snapshot hangs.
func (s *State) Probe() error {
	if s.file == nil || closeUnlocks {
		return nil
	}
	f, err := os.OpenFile(s.file.path, os.O_WRONLY, 0)
	if err == nil {
		_ = f.Close() // Nothing was written.
	}
	return probeFault(s.file.path, err)
}

// probeFault drops the errors that say nothing about the open file, such as a lack of descriptors or of
// rights. A relative path may be missing because the program has changed its working directory.
func probeFault(path string, err error) error {
	failed := errors.Is(err, syscall.EROFS) || errors.Is(err, syscall.EIO)
	if gone := errors.Is(err, fs.ErrNotExist) && filepath.IsAbs(path); failed || gone {
		return err
	}
	return nil
}
