package transport_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/board"
	"github.com/conchlock/conch/internal/peer/node/lockview"
	"github.com/conchlock/conch/internal/peer/transport"
	"github.com/conchlock/conch/internal/peer/transport/link"
	"github.com/conchlock/conch/internal/testkit/linktest"
)

// pair starts a and b, which know each other by addresses of the form HOST:PORT, and a's
// way there leads over its own dialer and lookup.
func pair(t *testing.T, host string, dial transport.Dial, lookup transport.Lookup) (a, b *transport.Transport, ha *linktest.Handler) {
	t.Helper()
	var all []*transport.Transport
	var peers [2]map[algo.PeerName]string
	for i, name := range []algo.PeerName{"a", "b"} {
		peers[i] = make(map[algo.PeerName]string)
		cfg := linktest.Config(name, 1)
		cfg.Members, cfg.TTL = link.Equals("a", "b"), cfg.TTL/5
		tr, err := transport.New(transport.Config{Config: cfg, Listen: "127.0.0.1:0", Peers: peers[i]})
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, tr)
	}
	port := func(tr *transport.Transport) string { return fmt.Sprint(tr.Addr().(*net.TCPAddr).Port) }
	peers[0]["b"] = net.JoinHostPort(host, port(all[1]))
	peers[1]["a"] = all[0].Addr().String()
	all[0].SetNetwork(dial, lookup)
	for i, name := range []algo.PeerName{"a", "b"} {
		h := linktest.NewHandler(t, name)
		if err := all[i].Start(h); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { all[i].Close() })
		if i == 0 {
			ha = h
		}
	}
	return all[0], all[1], ha
}

// local answers what another peer asks, with one lock.
type local struct{ board.Local }

func (local) Look(string) board.Report       { return board.Report{Locks: []lockview.LockState{{Name: "x"}}} }
func (local) Changed(string) <-chan struct{} { return nil }
func (local) Knows(algo.PeerName) bool       { return true }
func (local) PeersChanged() <-chan struct{}  { return nil }

// looks checks that a sees b's locks.
func looks(t *testing.T, a, b *transport.Transport) {
	t.Helper()
	var l board.Local = local{}
	b.Views().Answer(l)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	seen := false
	err := a.Views().Watch(ctx, "b", "", func(r board.Report) {
		seen = len(r.Locks) == 1
		cancel()
	})
	if !seen {
		t.Errorf("a does not see b's locks: %v", err)
	}
}

// Whoever sees a peer of another machine refuse connections is told what to look at.
func TestRefusedByAnotherMachine(t *testing.T) {
	for host, want := range map[string]bool{"192.0.2.1": true, "127.0.0.1": false, "::1": false} {
		refuse := func(context.Context, string, string) (net.Conn, error) {
			return nil, &net.OpError{Op: "dial", Addr: &net.TCPAddr{IP: net.ParseIP(host)}, Err: syscall.ECONNREFUSED}
		}
		_, _, h := pair(t, host, refuse, nil)
		var reason string
		h.Wait("b", "refuses", func(p *linktest.Peer) bool {
			reason = p.Reason
			return strings.Contains(reason, syscall.ECONNREFUSED.Error())
		})
		if got := strings.Contains(reason, "listens only on its loopback address"); got != want {
			t.Errorf("%s: %s", host, reason)
		}
	}
}

// A name may lead to a place where packets are dropped, and to the peer.
func TestSilentPlace(t *testing.T) {
	places := []string{"127.0.0.1", "192.0.2.1", "fd00::1"}
	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		if host, _, _ := net.SplitHostPort(addr); host != "127.0.0.1" {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		return new(net.Dialer).DialContext(ctx, network, addr)
	}
	var mu sync.Mutex
	lookup := func(_ context.Context, host string) ([]string, error) {
		if host != "b.example" {
			return nil, fmt.Errorf("lookup of %s", host)
		}
		mu.Lock()
		defer mu.Unlock()
		places = append(places[1:], places[0]) // as name servers do
		return append([]string(nil), places...), nil
	}
	a, b, h := pair(t, "b.example", dial, lookup)
	h.WaitUp("b")
	looks(t, a, b)
}

// The zone of an address reaches the dialer as it was written.
func TestZone(t *testing.T) {
	var calls atomic.Int32
	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		host, port, err := net.SplitHostPort(addr)
		if err != nil || host != "fe80::1%eth0" {
			t.Errorf("dialed is %q: %v", addr, err)
		}
		if calls.Add(1) == 1 {
			return nil, errors.New("not yet")
		}
		return new(net.Dialer).DialContext(ctx, network, "127.0.0.1:"+port)
	}
	_, _, h := pair(t, "fe80::1%eth0", dial, net.DefaultResolver.LookupHost)
	h.WaitUp("b")
}

// A listener has its zone, which the others may be told.
func TestListenerZone(t *testing.T) {
	for _, tt := range []struct{ ip, listen, want string }{
		{"fe80::1", "[fe80::1%eth0]:0", "[fe80::1%eth0]:7400"},
		{"fd00::1", "[fd00::1]:0", "[fd00::1]:7400"},
		{"10.0.0.1", "10.0.0.1:0", "10.0.0.1:7400"},
	} {
		if got := transport.Zoned(&net.TCPAddr{IP: net.ParseIP(tt.ip), Port: 7400}, tt.listen).String(); got != tt.want {
			t.Errorf("it listens on %s, want %s", got, tt.want)
		}
	}
}
