//go:build unix

package fence

import (
	"io/fs"
	"os"
	"slices"
	"syscall"
)

// copyOwner gives a new file the owner and the group of another, as far as this process may. Only
// root can give a file away, and some file systems have no owners. Neither must stop a write.
//
// It calls chown only for a change that this user may make, because a filter of system calls can
// kill the process for it, as systemd's SystemCallFilter=~@privileged does.
func copyOwner(f *os.File, from fs.FileInfo) (sameGroup bool) {
	info, err := f.Stat()
	if err != nil {
		return false
	}
	has, want := info.Sys().(*syscall.Stat_t), from.Sys().(*syscall.Stat_t)
	isRoot := os.Geteuid() == 0

	sameGroup = has.Gid == want.Gid
	if !sameGroup && (isRoot || inGroup(int(want.Gid))) {
		sameGroup = f.Chown(-1, int(want.Gid)) == nil
	}
	if isRoot && has.Uid != want.Uid {
		_ = f.Chown(int(want.Uid), -1)
	}
	return sameGroup
}

// inGroup reports whether this process is a member of a group.
func inGroup(gid int) bool {
	groups, _ := os.Getgroups() // Without the list, only the primary group counts.
	return gid == os.Getegid() || slices.Contains(groups, gid)
}
