// Package neterr classifies the errors of sockets. Windows has its own numbers for them, which
// errors.Is does not match with those of package syscall.
package neterr

import (
	"errors"
	"net"
	"runtime"
	"slices"
	"syscall"
)

// The numbers of Windows. No other system uses them, apart from netNameDeleted.
const (
	netNameDeleted    = syscall.Errno(64)
	connectionRefused = syscall.Errno(1225)
	wsaAddrInUse      = syscall.Errno(10048)
	wsaAddrNotAvail   = syscall.Errno(10049)
	wsaNetDown        = syscall.Errno(10050)
	wsaConnAborted    = syscall.Errno(10053)
	wsaConnReset      = syscall.Errno(10054)
	wsaConnRefused    = syscall.Errno(10061)
)

// Refused reports whether nobody listens at the address that was dialed. On Windows, that includes
// a Unix socket whose file or directory does not exist.
func Refused(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Net == "unix" && errors.Is(err, wsaNetDown) {
		return true
	}
	return isAny(err, syscall.ECONNREFUSED, wsaConnRefused, connectionRefused)
}

// Reset reports whether the other side has closed a connection that was still in use.
func Reset(err error) bool {
	return isAny(err, syscall.ECONNRESET, syscall.EPIPE, wsaConnReset, wsaConnAborted) ||
		runtime.GOOS == "windows" && errors.Is(err, netNameDeleted)
}

// InUse reports whether another socket listens at an address.
func InUse(err error) bool { return isAny(err, syscall.EADDRINUSE, wsaAddrInUse) }

// NotOwn reports whether a socket cannot be bound because this machine lacks the address.
func NotOwn(err error) bool { return isAny(err, syscall.EADDRNOTAVAIL, wsaAddrNotAvail) }

func isAny(err error, numbers ...syscall.Errno) bool {
	return slices.ContainsFunc(numbers, func(n syscall.Errno) bool { return errors.Is(err, n) })
}
