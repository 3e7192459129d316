//go:build unix

package state

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/conchlock/conch/internal/sys/statedir"
)

// checkPlace compares the open file with the one that a restart would open.
func (f *file) checkPlace() error {
	path := f.path
	if !filepath.IsAbs(path) {
		path = filepath.Join(f.workDir, path)
	}
	open, err := f.handle.Stat()
	if errors.Is(err, syscall.ESTALE) { // Another client of a network file system has deleted the file.
		return statedir.ErrDeleted
	}
	if err != nil {
		return probeFault(err)
	}
	switch named, err := os.Stat(path); {
	case err == nil && os.SameFile(open, named):
		return nil
	case unlinked(open):
		return statedir.ErrDeleted
	case err == nil:
		return statedir.ErrReplaced
	case errors.Is(err, fs.ErrNotExist):
		return statedir.ErrRenamed
	}
	return nil
}

func unlinked(info fs.FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && stat.Nlink == 0
}
