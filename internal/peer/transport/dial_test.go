package transport_test

import (
	"bytes"
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/transport"
	"github.com/conchlock/conch/internal/peer/transport/link"
	"github.com/conchlock/conch/internal/testkit/linktest"
)

// tapped is a connection that calls a function before each write, with a channel that is closed
// when the connection is.
type tapped struct {
	net.Conn
	tap    func(b []byte, closed <-chan struct{})
	closed <-chan struct{}
	cancel func()
}

func (c *tapped) Write(b []byte) (int, error) {
	c.tap(b, c.closed)
	return c.Conn.Write(b)
}

func (c *tapped) Close() error {
	defer c.cancel()
	return c.Conn.Close()
}

// startTapped starts a, b and c, and waits until a is connected. It knows b as b.example, and its
// connections there are tapped.
func startTapped(t *testing.T, n *network, tap func([]byte, <-chan struct{})) (map[algo.PeerName]*transport.Transport, map[algo.PeerName]*linktest.Handler) {
	t.Helper()
	transports, handlers := make(map[algo.PeerName]*transport.Transport), make(map[algo.PeerName]*linktest.Handler)
	for _, name := range names {
		cfg := linktest.Config(name, 1)
		cfg.Members, cfg.TTL = link.Equals(names...), time.Hour
		transports[name], handlers[name] = n.Transport(cfg, false).(*transport.Transport), linktest.NewHandler(t, name)
	}
	const named = "b.example:7400"
	transports["a"].Locate("b", named)
	transports["a"].SetNetwork(func(ctx context.Context, network, addr string) (net.Conn, error) {
		if addr == n.Where("a", "c") {
			return new(net.Dialer).DialContext(ctx, network, addr)
		}
		conn, err := new(net.Dialer).DialContext(ctx, network, n.Where("a", "b"))
		open, cancel := context.WithCancel(context.Background())
		return &tapped{conn, tap, open.Done(), cancel}, err
	}, func(context.Context, string) ([]string, error) {
		return []string{"127.0.0.1"}, nil
	})
	for name, tr := range transports {
		if err := tr.Start(handlers[name]); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = tr.Close() })
	}
	handlers["a"].WaitUp("b")
	handlers["a"].WaitUp("c")
	return transports, handlers
}

// A socket that takes nothing holds up neither the goroutine that sends, nor the links to other
// peers, nor Close.
func TestDeadPeerBlocksNobody(t *testing.T) {
	t.Parallel()
	var dead atomic.Bool
	transports, handlers := startTapped(t, newNetwork(t), func(_ []byte, closed <-chan struct{}) {
		if dead.Load() {
			select {
			case <-closed:
			case <-time.After(linktest.Patience):
				dead.Store(false)
			}
		}
	})
	dead.Store(true)
	for range 20_000 { // This is more than gRPC buffers.
		handlers["a"].Send("b", 1)
	}
	handlers["a"].Send("c", 1)
	handlers["c"].WaitReceived("a", handlers["a"].Sent())
	if err := transports["a"].Close(); err != nil {
		t.Error(err)
	}
	if !dead.Load() {
		t.Error("a has waited for the socket")
	}
}

// A network that drops large packets lets a connection through, but not its handshake.
func TestStalledHandshake(t *testing.T) {
	t.Parallel()
	cfg := linktest.Config("a", 1)
	cfg.Members, cfg.TTL = link.Equals(names...), 200*time.Millisecond
	a, handler := newSecureNetwork(t).Transport(cfg, false).(*transport.Transport), linktest.NewHandler(t, "a")
	const stalls = "127.0.0.1:1"
	a.Locate("b", stalls)
	a.Locate("c", "127.0.0.1:2")
	a.SetNetwork(func(ctx context.Context, _, addr string) (net.Conn, error) {
		if addr == stalls {
			conn, _ := net.Pipe()
			return conn, nil
		}
		<-ctx.Done()
		return nil, ctx.Err()
	}, nil)
	if err := a.Start(handler); err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	handler.WaitDown("b", "MTU")
	handler.WaitDown("c", ":2 does not answer")
	if b, c := a.Route("b"), a.Route("c"); !b.Stalled || c.Stalled {
		t.Errorf("the route to b is %+v, and to c %+v", b, c)
	}
}

// Links and views name the host in the TLS handshake, although views dial the IP address that the
// link has found.
func TestServerName(t *testing.T) {
	t.Parallel()
	var hellos atomic.Int32
	transports, _ := startTapped(t, newSecureNetwork(t), func(b []byte, _ <-chan struct{}) {
		if bytes.Contains(b, []byte("b.example")) { // All but the handshake is encrypted.
			hellos.Add(1)
		}
	})
	if hellos.Swap(0) == 0 {
		t.Error("the link does not name the host")
	}
	if looks(t, transports["a"], transports["b"]); hellos.Load() == 0 {
		t.Error("the view does not name the host")
	}
}
