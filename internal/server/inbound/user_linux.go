package inbound

import (
	"errors"
	"net"
	"unsafe"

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
		var cred *unix.Ucred
		if cred, err = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED); err == nil {
			uid, groups = cred.Uid, append(groupsAt(fd), cred.Gid)
		}
	})
	return uid, groups, failed == nil && err == nil
}

// groupsAt returns the supplementary groups; none with Linux before 4.13.
func groupsAt(fd uintptr) []uint32 {
	for groups := make([]uint32, 32); ; {
		size := uint32(4 * len(groups))
		_, _, err := unix.Syscall6(unix.SYS_GETSOCKOPT, fd, unix.SOL_SOCKET, unix.SO_PEERGROUPS,
			uintptr(unsafe.Pointer(&groups[0])), uintptr(unsafe.Pointer(&size)), 0)
		switch {
		case err == 0:
			return groups[:size/4]
		case !errors.Is(err, unix.ERANGE) || int(size/4) <= len(groups):
			return nil
		}
		groups = make([]uint32, size/4) // as many as it said there are
	}
}
