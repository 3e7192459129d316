//go:build darwin || freebsd

package inbound

import (
	"net"

	"golang.org/x/sys/unix"
)

// UserOf returns the user, and the groups, that the process at the other end of a unix
// socket had when it connected, as the kernel has noted them; false if this is no such
// socket.
func UserOf(conn net.Conn) (uid uint32, groups []uint32, ok bool) {
	c, ok := conn.(*net.UnixConn)
	if !ok {
		return 0, nil, false
	}
	raw, err := c.SyscallConn()
	if err != nil {
		return 0, nil, false
	}
	failed := raw.Control(func(fd uintptr) {
		const ofSocket = 0 // SOL_LOCAL
		var cred *unix.Xucred
		if cred, err = unix.GetsockoptXucred(int(fd), ofSocket, unix.LOCAL_PEERCRED); err == nil {
			uid, groups = cred.Uid, cred.Groups[:min(max(0, int(cred.Ngroups)), len(cred.Groups))]
		}
	})
	return uid, groups, failed == nil && err == nil
}
