package state

import (
	"syscall"
	"testing"
)

func TestBlocksAreNotCountedInTheSizeOfAWrite(t *testing.T) {
	virtiofs := syscall.Statfs_t{Bsize: 1 << 20, Frsize: 4096}
	if size := blockSize(&virtiofs); size != 4096 {
		t.Errorf("a block has %d bytes, want 4096", size)
	}
}
