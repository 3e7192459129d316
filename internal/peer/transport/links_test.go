package transport_test

import (
	"errors"
	"fmt"
	"net"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/peer/transport"
	"github.com/conchlock/conch/internal/peer/transport/link"
	"github.com/conchlock/conch/internal/testkit/certstest"
	"github.com/conchlock/conch/internal/testkit/linktest"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/proxy"
	"github.com/conchlock/conch/internal/testkit/system"
)

// network is real gRPC over loopback, with a proxy on each way.
type network struct {
	t        *testing.T
	ways     map[[2]algo.PeerName]*way
	unlisted map[algo.PeerName]bool

	authority *certstest.Authority // nil: connections are not encrypted
}

// way is the proxy between one peer and another.
type way struct {
	*proxy.Proxy
	target atomic.Value // the address of the other peer, a string; empty while it is down
	delay  atomic.Int64 // Each connection waits so many nanoseconds before it is forwarded.
}

func newWay(t *testing.T) *way {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	w := new(way)
	w.Proxy = proxy.New(listener, proxy.Config{Dial: func() (net.Conn, error) {
		target, _ := w.target.Load().(string)
		if target == "" {
			return nil, net.ErrClosed
		}
		<-time.After(time.Duration(w.delay.Load()))
		return net.Dial("tcp", target)
	}})
	return w
}

var names = []algo.PeerName{"a", "b", "c"}

func newNetwork(t *testing.T) *network {
	n := &network{t: t, ways: make(map[[2]algo.PeerName]*way), unlisted: make(map[algo.PeerName]bool)}
	for _, from := range names {
		for _, to := range names {
			if from != to {
				n.ways[[2]algo.PeerName{from, to}] = newWay(t)
			}
		}
	}
	t.Cleanup(func() {
		for _, p := range n.ways {
			p.Close()
		}
	})
	return n
}

// config turns the suite's configuration into the transport's.
func (n *network) config(c link.Config) transport.Config {
	peers := make(map[algo.PeerName]string)
	for _, m := range c.Members {
		name := m.Name
		if n.unlisted[name] {
			continue
		}
		if p := n.ways[[2]algo.PeerName{c.Self, name}]; p != nil {
			peers[name] = p.Addr()
		} else if name != c.Self {
			peers[name] = "127.0.0.1:1"
		}
	}
	return transport.Config{Config: c, Listen: "127.0.0.1:0", Peers: peers, Certs: n.certs(c.Self)}
}

// certs returns what a peer proves its name with.
func (n *network) certs(name algo.PeerName) *certs.Source {
	if n.authority == nil {
		return nil
	}
	source, err := certs.Open(certs.Settings{Cert: n.authority.Peer(n.t, string(name))}, nil)
	if err != nil {
		n.t.Fatal(err)
	}
	return source
}

func (n *network) Transport(cfg link.Config, stray bool) linktest.Transport {
	t, err := transport.New(n.config(cfg))
	if err != nil {
		n.t.Fatal(err)
	}
	if !stray {
		n.lead(cfg.Self, t.Addr().String())
	}
	return t
}

// lead makes every way to a peer end at an address, or refuse new connections if that is empty.
func (n *network) lead(name algo.PeerName, addr string) {
	for ends, w := range n.ways {
		if ends[1] == name {
			w.target.Store(addr)
		}
	}
}

func (n *network) Unlist(name algo.PeerName) { n.unlisted[name] = true }

func (n *network) Where(from, to algo.PeerName) string {
	return n.ways[[2]algo.PeerName{from, to}].Addr()
}

func (n *network) Address(t linktest.Transport) string {
	return t.(*transport.Transport).Addr().String()
}

func (n *network) Cut(from, to algo.PeerName) {
	n.ways[[2]algo.PeerName{from, to}].Set(func(f *proxy.Faults) { f.Refuse = true })
}

func (n *network) CutAfter(from, to algo.PeerName, units int) {
	n.ways[[2]algo.PeerName{from, to}].Set(func(f *proxy.Faults) { f.BreakAfter = units })
}

func (n *network) Stall(from, to algo.PeerName) {
	n.ways[[2]algo.PeerName{from, to}].Set(func(f *proxy.Faults) { f.Stall = true })
}

func (n *network) Heal(from, to algo.PeerName) {
	n.ways[[2]algo.PeerName{from, to}].Set(func(f *proxy.Faults) { *f = proxy.Faults{} })
}

func (n *network) Crash(name algo.PeerName) {
	n.lead(name, "")
	for ends, w := range n.ways {
		if ends[0] == name || ends[1] == name {
			w.Break()
		}
	}
}

// Units are bytes: every 23rd of what a handshake and three batches take.
func (n *network) Units() []int {
	var units []int
	for u := 1; u < 1500; u += 23 {
		units = append(units, u)
	}
	return units
}

func (*network) RealTime() bool { return true }

func TestLinks(t *testing.T) {
	checkGoroutines(t)
	t.Run("suite", func(t *testing.T) { // returns when its parallel parts have
		for i, c := range linktest.Cases() {
			cuts := strings.HasPrefix(c.Name, "cut everywhere")
			t.Run(c.Name, func(t *testing.T) {
				if cuts {
					longtest.Skip(t)
				}
				t.Parallel()
				c.Run(t, newNetwork(t))
			})
			if cuts {
				continue // in bytes that are not encrypted
			}
			t.Run(c.Name+" encrypted", func(t *testing.T) {
				if i > 0 {
					longtest.Skip(t)
				}
				t.Parallel()
				c.Run(t, newSecureNetwork(t))
			})
		}
	})
}

// A peer that is short of CPU time accepts connections, but answers later than a link may be silent.
// Attempts that were all given up in time would only add to its load.
func TestSlowHandshake(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	for _, n := range []*network{newNetwork(t), newSecureNetwork(t)} {
		const ttl = time.Second
		n.ways[[2]algo.PeerName{"a", "b"}].delay.Store(int64(ttl / 2))
		var peers []*linktest.Handler
		for _, name := range names[:2] {
			cfg := linktest.Config(name, 1)
			cfg.TTL = ttl
			peer, _ := linktest.Start(t, n, cfg, false)
			peers = append(peers, peer)
		}
		peers[0].WaitUp("b")
	}
}

// A caller that gives up before its connection is accepted must not end the listener.
func TestResetBeforeAccept(t *testing.T) {
	t.Parallel()
	n := resettingNetwork{newNetwork(t)}
	a, _ := linktest.Start(t, n, linktest.Config("a", 1), false)
	b, _ := linktest.Start(t, n, linktest.Config("b", 1), false)
	a.WaitUp("b")
	b.WaitUp("a")
}

// resettingNetwork leaves a connection that was reset in the backlog of each new transport.
type resettingNetwork struct{ *network }

func (n resettingNetwork) Transport(cfg link.Config, stray bool) linktest.Transport {
	created := n.network.Transport(cfg, stray)
	conn, err := net.Dial("tcp", n.Address(created))
	if err != nil {
		n.t.Fatal(err)
	}
	if err := errors.Join(conn.(*net.TCPConn).SetLinger(0), conn.Close()); err != nil {
		n.t.Fatal(err)
	}
	return created
}

// newSecureNetwork is a network on which connections are encrypted.
func newSecureNetwork(t *testing.T) *network {
	n := newNetwork(t)
	n.authority = certstest.New(t, t.TempDir())
	return n
}

// checkGoroutines fails the test if at its end there are goroutines that it
// has started.
func checkGoroutines(t *testing.T) {
	before := runtime.NumGoroutine()
	t.Cleanup(func() {
		tick := time.NewTicker(time.Millisecond)
		defer tick.Stop()
		deadline := time.After(linktest.Patience)
		for runtime.NumGoroutine() > before {
			select {
			case <-tick.C: // gRPC's own take a moment after Close
			case <-deadline:
				stacks := make([]byte, 1<<20)
				stacks = stacks[:runtime.Stack(stacks, true)]
				t.Errorf("%d goroutines are left, there were %d:\n%s", runtime.NumGoroutine(), before, stacks)
				return
			}
		}
	})
}

func TestPortTaken(t *testing.T) {
	n := newNetwork(t)
	cfg := n.config(linktest.Config("a", 1))
	first, err := transport.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	cfg.Listen = first.Addr().String()
	second, err := transport.New(cfg)
	if err == nil {
		second.Close()
		t.Fatal("two transports listen on one port")
	}
	want := fmt.Sprintf("cannot listen on %s: ", cfg.Listen)
	if !strings.HasPrefix(err.Error(), want) || !strings.Contains(err.Error(), system.InUse()) {
		t.Errorf("the error is %q, want %q and the reason", err, want)
	}
}
