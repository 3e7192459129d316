package conchtest

import (
	"io"
	"testing"

	"github.com/conchlock/conch/internal/testkit/child"
)

// StartLock starts conch lock with the peer at addr.
func StartLock(t *testing.T, addr string, args ...string) *child.Process {
	t.Helper()
	return Start(t, addr, append([]string{"lock"}, args...)...)
}

// Start starts a command that uses the peer at addr, and has no input.
func Start(t *testing.T, addr string, args ...string) *child.Process {
	t.Helper()
	r := child.Start(t, child.Self(args...), "CONCH_ADDR="+addr)
	_ = r.In.Close() // It is closed already if the command has ended.
	return r
}

// Holding starts a command that holds x and has said so. It ends with its stdin.
func Holding(t *testing.T, addr string, flags ...string) (*child.Process, io.Closer) {
	t.Helper()
	r := child.Start(t, child.Self(append(append([]string{"lock", "x"}, flags...), "--", "sh", "-c", "echo in; exec cat")...), "CONCH_ADDR="+addr)
	r.Expect("in")
	return r, r.In
}
