//go:build !race && !msan

package quick

import (
	"syscall"
	"unsafe"
)

const hasRaw = true

func rawRead(fd int, b []byte) (int, error)  { return raw(syscall.SYS_READ, fd, b) }
func rawWrite(fd int, b []byte) (int, error) { return raw(syscall.SYS_WRITE, fd, b) }

func raw(call uintptr, fd int, b []byte) (int, error) {
	n, _, errno := syscall.RawSyscall(call, uintptr(fd), uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)))
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}
