//go:build unix

package state

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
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
	case unlinked(open), hidden(open, filepath.Dir(path)):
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

// hidden reports whether a directory has the open file under a hidden name. NFS and FUSE keep a deleted file
// that way until it is closed.
func hidden(open fs.FileInfo, dir string) bool {
	entries, _ := os.ReadDir(dir) // A directory that is gone hides nothing.
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		info, err := e.Info()
		return err == nil && strings.HasPrefix(e.Name(), ".") && os.SameFile(open, info)
	})
}
