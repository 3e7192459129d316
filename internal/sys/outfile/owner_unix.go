//go:build unix

package outfile

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// OwnerOf returns the owner of a path or, if it does not exist, of the nearest directory above it.
func OwnerOf(path string) Owner {
	path = filepath.Clean(path)
	info, err := os.Stat(path)
	for errors.Is(err, fs.ErrNotExist) && path != filepath.Dir(path) {
		path = filepath.Dir(path)
		info, err = os.Stat(path)
	}
	if err != nil {
		return Owner{}
	}
	return ownerIn(info)
}

func ownerIn(info fs.FileInfo) Owner {
	s := info.Sys().(*syscall.Stat_t)
	return Owner{UID: int(s.Uid), GID: int(s.Gid)}
}

// Give makes o the owner of a file or directory of this user. It leaves alone symbolic links and
// files with several names, because o may have put them there to get hold of another file.
func (o Owner) Give(path string) error {
	if info, err := os.Lstat(path); err != nil || !info.IsDir() && !info.Mode().IsRegular() || ownerIn(info).UID != os.Geteuid() {
		return err
	}
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	info, err := f.Stat()
	if err == nil && (info.IsDir() || info.Sys().(*syscall.Stat_t).Nlink == 1) {
		err = f.Chown(o.UID, o.GID)
	}
	return cmp.Or(err, f.Close())
}
