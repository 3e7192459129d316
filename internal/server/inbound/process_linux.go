package inbound

import (
	"errors"
	"net"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/conchlock/conch/internal/rpc/local"
)

// Caller is the process at the other end of a connection.
type Caller struct{ pidfd *os.File }

// CallerOf returns the process that has connected to a unix socket, if it is the one that
// is named; else nil. It speaks, so it runs, and its number cannot be another's by now. Not
// so that of who has connected for it: a proxy may end while the program goes on.
func CallerOf(conn net.Conn, name string) *Caller {
	if name == "" {
		return nil
	}
	pid := processAt(conn)
	if pid <= 0 || local.ProcessName(pid) != name {
		return nil
	}
	return watch(pid)
}

// processAt returns the ID of the process that has connected to a unix socket. It is 0 for other
// connections, and if that process is in a PID namespace that this one cannot see.
func processAt(conn net.Conn) (pid int) {
	c, ok := conn.(*net.UnixConn)
	if !ok {
		return 0
	}
	raw, err := c.SyscallConn()
	if err != nil {
		return 0
	}
	_ = raw.Control(func(fd uintptr) {
		if cred, err := unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED); err == nil {
			pid = int(cred.Pid)
		}
	})
	return pid
}

// watch returns nil with Linux before 5.3, and when file descriptors run short.
func watch(pid int) *Caller {
	fd, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		return nil
	}
	if fd >= divide(maxDescriptors()).shared {
		_ = unix.Close(fd)
		return nil
	}
	_ = unix.SetNonblock(fd, true) // so that no thread waits for it
	return &Caller{os.NewFile(uintptr(fd), "pidfd")}
}

// Wait returns true when the process has ended, and false after Close.
func (c *Caller) Wait() bool {
	raw, err := c.pidfd.SyscallConn()
	if err != nil {
		return false
	}
	return raw.Read(func(fd uintptr) bool {
		for {
			n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0)
			if !errors.Is(err, syscall.EINTR) {
				return n > 0
			}
		}
	}) == nil
}

// Close ends Wait.
func (c *Caller) Close() { c.pidfd.Close() }
