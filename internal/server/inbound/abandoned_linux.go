package inbound

import (
	"bytes"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/conchlock/conch/internal/rpc/mux"
)

// abandoned reports whether a new connection asks for an upgrade, and its client has already hung
// up. Other clients may only have shut down their side after the request, and still want the answer.
func abandoned(socket syscall.Conn) (gone bool) {
	const request = "POST " + mux.Path + " "
	raw, err := socket.SyscallConn()
	if err != nil {
		return false
	}
	_ = raw.Control(func(fd uintptr) { // Go's sockets do not block.
		state := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}
		if _, err := unix.Poll(state, 0); err == nil && state[0].Revents&unix.POLLRDHUP != 0 {
			first := make([]byte, len(request))
			_, _, err := unix.Recvfrom(int(fd), first, unix.MSG_PEEK)
			gone = err == nil && bytes.Equal(first, []byte(request))
		}
	})
	return gone
}
