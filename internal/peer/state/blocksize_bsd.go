//go:build darwin || freebsd

package state

import "syscall"

// blockSize returns the unit in which a disk's blocks are counted.
func blockSize(disk *syscall.Statfs_t) uint64 { return uint64(disk.Bsize) }
