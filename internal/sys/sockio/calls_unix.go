//go:build unix && (!linux || race)

package sockio

import "syscall"

// Only Linux has stable numbers for its system calls. The race detector needs package syscall to
// see that a write happens before the read of its bytes.

const supported = true

func read(fd uintptr, b []byte) (int, error) { return syscall.Read(int(fd), b) }

func write(fd uintptr, b []byte) (int, error) { return syscall.Write(int(fd), b) }
