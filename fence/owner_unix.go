//go:build unix

package fence

import (
	"io/fs"
	"os"
	"syscall"
)

// copyOwner gives a new file the owner and the group of another, as far as this process may. Only
// root can give a file away, and some file systems have no owners. Neither must stop a write.
func copyOwner(f *os.File, from fs.FileInfo) (sameGroup bool) {
	owner := from.Sys().(*syscall.Stat_t)
	if err := f.Chown(int(owner.Uid), int(owner.Gid)); err == nil {
		return true
	}
	return f.Chown(-1, int(owner.Gid)) == nil
}
