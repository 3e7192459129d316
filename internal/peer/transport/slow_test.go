package transport_test

import (
	"context"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/node"
	"github.com/conchlock/conch/internal/peer/transport"
	"github.com/conchlock/conch/internal/peer/transport/link"
	"github.com/conchlock/conch/internal/sys/resolve"
	"github.com/conchlock/conch/internal/testkit/linktest"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// slowNetwork lets each connection carry at most 100 kB a second from its dialer.
type slowNetwork struct{ *network }

func (n slowNetwork) Transport(cfg link.Config, stray bool) linktest.Transport {
	t := n.network.Transport(cfg, stray).(*transport.Transport)
	t.SetNetwork(func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return slowConn{conn}, nil
	}, resolve.New().Host)
	return t
}

type slowConn struct{ net.Conn }

func (c slowConn) Write(b []byte) (written int, err error) {
	for part := range slices.Chunk(b, 1000) {
		<-time.After(10 * time.Millisecond)
		n, err := c.Conn.Write(part)
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

// impatient returns a configuration with which a silence lasts 375 ms.
func impatient(name algo.PeerName) link.Config {
	cfg := linktest.Config(name, 1)
	cfg.TTL = time.Second
	return cfg
}

// The frame takes longer than a silence may last. Unless its bytes count, it begins anew for ever.
func TestSlowFrameArrives(t *testing.T) {
	longtest.Skip(t)
	for _, n := range []slowNetwork{{newNetwork(t)}, {newSecureNetwork(t)}} {
		a, _ := linktest.Start(t, n, impatient("a"), false)
		b, _ := linktest.Start(t, n, impatient("b"), false)
		a.WaitUp("b")
		a.Send("b", 4000)
		b.WaitReceived("a", a.Sent())
	}
}

// Bytes go on arriving at a peer whose node hangs, and must not keep its link up.
func TestHungPeerIsDown(t *testing.T) {
	longtest.Skip(t)
	n := newNetwork(t)
	a, _ := linktest.Start(t, n, impatient("a"), false)
	b, hung, free := linktest.NewHandler(t, "b"), make(chan struct{}), make(chan struct{})
	hang := sync.OnceFunc(func() { close(hung); <-free })
	b.OnReceive = func(algo.PeerName, node.Link, []node.Packet) { hang() }
	linktest.StartWith(t, n, impatient("b"), false, b)
	defer close(free)

	a.WaitUp("b")
	a.Send("b", 1)
	<-hung
	a.WaitDown("b", "")
}
