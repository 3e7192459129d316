//go:build linux || darwin || freebsd

package state

import "syscall"

// Free returns how many bytes are left on the disk of the directory, not counting those
// reserved for root. It reports false if it cannot tell, or if there is no directory.
func (s *State) Free() (uint64, bool) {
	var disk syscall.Statfs_t
	if s.file == nil || syscall.Statfs(s.file.path, &disk) != nil || disk.Blocks == 0 {
		return 0, false
	}
	return uint64(max(0, disk.Bavail)) * blockSize(&disk), true
}
