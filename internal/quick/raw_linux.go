//go:build (amd64 || arm64) && !race && !msan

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

// delayAck lets TCP acknowledge only every other small segment. Where messages flow one way, Linux
// would send an ACK within each read, before the reader sees the message. The option does not last,
// and nothing but time is lost if it fails.
func delayAck(fd uintptr) {
	var off int32
	syscall.RawSyscall6(syscall.SYS_SETSOCKOPT, fd, syscall.IPPROTO_TCP, syscall.TCP_QUICKACK, uintptr(unsafe.Pointer(&off)), 4, 0)
}
