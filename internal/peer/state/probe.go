package state

import (
	"errors"
	"os"
	"runtime"
	"slices"
	"syscall"
)

// closeUnlocks says that bbolt locks the state file with fcntl. A process loses such a lock when it
// closes any descriptor of the file.
var closeUnlocks = slices.Contains([]string{"aix", "android", "illumos", "solaris"}, runtime.GOOS)

// Probe fails if the file system of the state file has given up. If the path no longer leads to the open
// file, Probe returns statedir.ErrRenamed, ErrReplaced or ErrDeleted. It never writes, because a write
// during a short outage of the storage leaves ext4 read-only, and a write during a snapshot hangs.
func (s *State) Probe() error {
	if s.file == nil || closeUnlocks {
		return nil
	}
	if err := s.file.checkPlace(); err != nil {
		return err
	}
	f, err := os.OpenFile(s.file.path, os.O_WRONLY, 0)
	if err == nil {
		_ = f.Close() // Nothing was written.
	}
	return probeFault(err)
}

// probeFault drops the errors that say nothing about the open file, such as a lack of descriptors or of
// rights. A relative path may be missing because the program has changed its working directory.
func probeFault(err error) error {
	if errors.Is(err, syscall.EROFS) || errors.Is(err, syscall.EIO) {
		return err
	}
	return nil
}
