package state

import "syscall"

// blockSize returns the unit in which a disk's blocks are counted. On Linux, Bsize is only the preferred
// size of a write, which is much larger on virtiofs.
func blockSize(disk *syscall.Statfs_t) uint64 { return uint64(disk.Frsize) }
