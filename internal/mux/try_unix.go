//go:build unix

package mux

import "syscall"

// tryWrite writes what a socket takes without waiting, and returns how much that was. It leaves
// errors to the ordinary Write that follows.
func tryWrite(socket syscall.RawConn, b []byte) (n int) {
	_ = socket.Write(func(fd uintptr) bool {
		n, _ = syscall.Write(int(fd), b)
		return true
	})
	return max(n, 0)
}
