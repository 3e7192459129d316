//go:build unix

package quick

import (
	"cmp"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
)

// conn implements Socket.
type conn struct {
	net.Conn
	raw       syscall.RawConn
	dedicated bool
	alarm     alarm
	in, out   transfer
}

// transfer is a Read or a Write in progress. It is reused, so that these allocate nothing.
type transfer struct {
	try func(fd uintptr) (done bool)

	mu      sync.Mutex
	b       []byte
	n       int
	err     error // of the last system call; EAGAIN after a wait
	mayWait bool
}

// Conn returns a connection that does the same as c. It is a Socket if c is a plain socket.
// Dedicated says that nothing in this process computes for long, so that all reads may be raw.
func Conn(c net.Conn, dedicated bool) net.Conn {
	socket, ok := c.(syscall.Conn)
	if !ok {
		return c
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return c
	}
	q := &conn{Conn: c, raw: raw, dedicated: dedicated}
	q.in.try, q.out.try = q.read, q.write
	return q
}

// SyscallConn implements syscall.Conn.
func (c *conn) SyscallConn() (syscall.RawConn, error) { return c.raw, nil }

// Read implements net.Conn.
func (c *conn) Read(b []byte) (int, error) {
	n, err := c.run(&c.in, "read", c.raw.Read, b, true)
	if n == 0 && err == nil && len(b) > 0 {
		err = io.EOF
	}
	return n, err
}

// Write implements net.Conn.
func (c *conn) Write(b []byte) (int, error) { return c.run(&c.out, "write", c.raw.Write, b, true) }

// TryWrite implements Socket.
func (c *conn) TryWrite(b []byte) (int, error) { return c.run(&c.out, "write", c.raw.Write, b, false) }

func (c *conn) run(t *transfer, op string, poll func(func(uintptr) bool) error, b []byte, mayWait bool) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.b, t.n, t.err, t.mayWait = b, 0, nil, mayWait
	err := poll(t.try)
	t.b = nil
	switch {
	case err != nil: // closed, or past its deadline
		err = cmp.Or(errors.Unwrap(err), err)
	case t.err == nil:
		return t.n, nil
	case t.err == syscall.EAGAIN:
		err = os.ErrDeadlineExceeded
	default:
		err = os.NewSyscallError(op, t.err)
	}
	return t.n, &net.OpError{Op: op, Net: c.LocalAddr().Network(), Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}

// call makes a system call for the rest of the transfer.
func (t *transfer) call(f func(int, []byte) (int, error), fd uintptr) {
	for t.err = syscall.EINTR; t.err == syscall.EINTR; {
		var n int
		n, t.err = f(int(fd), t.b[t.n:])
		t.n += max(n, 0)
	}
}

func (c *conn) read(fd uintptr) (done bool) {
	t, read := &c.in, syscall.Read
	waited := t.err != nil
	if hasRaw && (!waited || c.dedicated || c.alarm.covers()) {
		read = rawRead
	}
	t.call(read, fd)
	return t.err != syscall.EAGAIN
}

func (c *conn) write(fd uintptr) (done bool) {
	t, write := &c.out, rawWrite
	if t.err != nil { // it has waited
		write = syscall.Write
	}
	for t.err = nil; t.err == nil && t.n < len(t.b); {
		t.call(write, fd)
	}
	return t.err != syscall.EAGAIN || !t.mayWait
}
