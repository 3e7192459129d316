package bench

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
)

// handshakes counts the TLS hellos that this process has sent. At a client, these are the handshakes
// that it has begun. At a peer, they are those that it has answered.
type handshakes struct{ atomic.Int64 }

func (h *handshakes) watch(conn net.Conn, err error) (net.Conn, error) {
	if tcp, ok := conn.(*net.TCPConn); ok {
		return &watchedConn{tcp, sync.OnceFunc(func() { h.Add(1) })}, nil
	}
	return conn, err
}

func (h *handshakes) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	return h.watch(new(net.Dialer).DialContext(ctx, network, addr))
}

type watchedConn struct {
	*net.TCPConn
	greets func()
}

// handshakeRecord is the first byte of a hello. A peer that skips a connection only sends an alert.
const handshakeRecord = 22

func (c *watchedConn) Write(p []byte) (int, error) {
	if len(p) > 0 && p[0] == handshakeRecord {
		c.greets()
	}
	return c.TCPConn.Write(p)
}

type watchedListener struct {
	net.Listener
	handshakes *handshakes
}

func (l watchedListener) Accept() (net.Conn, error) { return l.handshakes.watch(l.Listener.Accept()) }
