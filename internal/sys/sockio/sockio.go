// Package sockio reads and writes sockets with less work than package net.
//
// The Go runtime treats every system call as one that may block, and wakes its monitor thread to
// watch it. A process that sleeps between small messages pays for that with several context
// switches per message. Calls on a non-blocking socket never wait, so they need no monitor.
//
// The monitor also preempts goroutines, and may now sleep until the next timer. So Read is only for
// a process in which no goroutine computes for long, such as one that does nothing but run a peer.
package sockio

import (
	"io"
	"net"
	"os"
	"syscall"
)

// Conn is a connection whose Read and Write give the same results as those of the connection
// that it wraps. Unlike that one, it allows only one Read and one Write at a time.
type Conn struct {
	net.Conn
	raw     syscall.RawConn // It is nil if the connection is not a plain socket.
	in, out transfer
}

// transfer is a read or write that is under way. A closure for each one would take three allocations.
type transfer struct {
	step func(fd uintptr) (done bool) // It is the method read or write.
	b    []byte
	n    int
	err  error
}

func (t *transfer) read(fd uintptr) (done bool) {
	t.n, t.err = read(fd, t.b)
	for t.err == syscall.EINTR {
		t.n, t.err = read(fd, t.b)
	}
	return t.err != syscall.EAGAIN
}

func (t *transfer) write(fd uintptr) (done bool) {
	t.n, t.err = write(fd, t.b)
	return true
}

// Wrap returns a Conn that uses conn, or conn itself if that is one.
func Wrap(conn net.Conn) *Conn {
	if c, ok := conn.(*Conn); ok {
		return c
	}

	c := &Conn{Conn: conn}
	c.in.step, c.out.step = c.in.read, c.out.write
	if socket, ok := conn.(syscall.Conn); ok && supported {
		c.raw, _ = socket.SyscallConn() // Without it, conn does all the work.
	}
	return c
}

// Read implements net.Conn.
func (c *Conn) Read(b []byte) (int, error) {
	if c.raw == nil || len(b) == 0 {
		return c.Conn.Read(b)
	}
	c.in.b = b
	err := c.raw.Read(c.in.step)
	c.in.b = nil
	n, failure := c.in.n, c.in.err
	switch {
	case err != nil: // The deadline has passed, or the connection is closed. Package net words that.
		return c.Conn.Read(b)
	case failure != nil:
		local := c.LocalAddr()
		return 0, &net.OpError{Op: "read", Net: local.Network(), Source: local, Addr: c.RemoteAddr(), Err: os.NewSyscallError("read", failure)}
	case n == 0:
		return 0, io.EOF
	}
	return n, nil
}

// Write implements net.Conn.
func (c *Conn) Write(b []byte) (int, error) {
	n := c.TryWrite(b)
	if n == len(b) {
		return n, nil
	}
	rest, err := c.Conn.Write(b[n:])
	return n + rest, err
}

// TryWrite writes what the socket takes without waiting, and returns how much that was. It leaves
// errors to the Write that follows. It writes nothing to a connection that is not a plain socket.
func (c *Conn) TryWrite(b []byte) (n int) {
	if c.raw == nil || len(b) == 0 {
		return 0
	}
	c.out.b = b
	err := c.raw.Write(c.out.step)
	c.out.b = nil
	if err != nil || c.out.err != nil {
		return 0
	}
	return c.out.n
}
