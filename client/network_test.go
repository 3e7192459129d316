package client_test

import (
	"context"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/sys/env"
)

// network lies between one client and a cluster in virtual time. Its hosts are the peers a, b and
// c, the name "all" for these three, and "balancer", which gives each connection to the next one.
type network struct {
	*conchtest.Cluster
	t  *testing.T
	on env.Client

	mu      sync.Mutex
	turn    int
	dropped map[string]time.Time // It has the end of the latest outage of each peer.
	hung    string               // This peer accepts connections, but never answers.
	muted   time.Time            // Answers wait until then.
	queued  time.Time            // Answers on new connections wait until then.
	conns   []net.Conn
}

// inNetwork runs a subtest with three peers.
func inNetwork(t *testing.T, name string, test func(*testing.T, *network), configure ...func(*conch.Config)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			n := &network{Cluster: conchtest.New(t, 3, configure...), t: t, dropped: make(map[string]time.Time)}
			n.on = client.EnvOf(n.Client("a"))
			t.Cleanup(func() {
				n.hangUp()
				<-time.After(5 * time.Second) // Sessions that were opened in vain are closed by then.
			})
			test(t, n)
		})
	})
}

// client returns a client of hosts such as "a,b".
func (n *network) client(hosts string, cfg client.Config) *client.Client {
	cfg.Addr = strings.ReplaceAll(hosts, ",", ":1,") + ":1"
	lookup := func(_ context.Context, host string) ([]string, error) {
		if host == "all" {
			return []string{"a", "b", "c"}, nil
		}
		return []string{host}, nil
	}
	c := must(client.New(env.On(cfg, env.Client{Clock: n.on.Clock, Dial: n.dial, Lookup: lookup})))
	n.t.Cleanup(func() { _ = c.Close() })
	return c
}

// drop drops all packets between the client and some peers for a while. It is worse than TCP: a
// connection or a dial that it has hit never recovers.
func (n *network) drop(d time.Duration, peers ...string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, peer := range peers {
		n.dropped[peer] = time.Now().Add(d)
	}
}

// hang is like drop for ever, but dials succeed, as they do at a stopped process or a proxy.
func (n *network) hang(peer string) {
	n.drop(time.Hour, peer)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.hung = peer
}

func (n *network) hangs(peer string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.hung == peer
}

// mute holds back all answers for a while.
func (n *network) mute(d time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.muted = time.Now().Add(d)
}

// queue is like mute, but spares the connections that exist.
func (n *network) queue(d time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.queued = time.Now().Add(d)
}

// hangUp breaks all connections.
func (n *network) hangUp() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, conn := range n.conns {
		_ = conn.Close()
	}
}

func (n *network) dial(ctx context.Context, _, addr string) (net.Conn, error) {
	peer, began := strings.TrimSuffix(addr, ":1"), time.Now()
	n.mu.Lock()
	queued := n.queued
	if peer == "balancer" {
		peer = string("abc"[max(n.turn, 0)%3])
		n.turn++
	}
	n.mu.Unlock()
	state := func() (dead bool, muted time.Duration) {
		n.mu.Lock()
		defer n.mu.Unlock()
		return began.Before(n.dropped[peer]), max(time.Until(n.muted), time.Until(queued))
	}
	if dead, _ := state(); dead && !n.hangs(peer) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	far, err := n.on.Dial(ctx, "unix", "conchtest/"+peer)
	if err != nil {
		return nil, err
	}
	program, near := net.Pipe()
	pump := func(to, from net.Conn) {
		for b := make([]byte, 4096); ; {
			size, err := from.Read(b)
			if _, muted := state(); from == far {
				<-time.After(muted)
			}
			if dead, _ := state(); !dead && err != nil {
				_ = to.Close()
			} else if !dead {
				_, _ = to.Write(b[:size])
			}
			if err != nil {
				return
			}
		}
	}
	go pump(far, near)
	go pump(near, far)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.conns = append(n.conns, near, far)
	return program, nil
}

// rival waits for lock x at peer c. The channel gets its hold.
func (n *network) rival() <-chan *conch.Hold { return waiter(n.t, n.Peer("c").Mutex("x")) }

// waiter waits for a lock in the background. The channel gets its hold.
func waiter(t *testing.T, m *conch.Mutex) <-chan *conch.Hold {
	t.Helper()
	got := make(chan *conch.Hold, 1)
	go func() {
		if hold, err := m.Lock(t.Context()); err == nil {
			got <- hold
		}
	}()
	return got
}

// within returns what arrives in time.
func within[T any](t *testing.T, d time.Duration, c <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-c:
	case <-time.After(d):
		t.Fatalf("no %T has arrived within %s", v, d)
	}
	return v
}

// lasts watches a hold for two TTLs, and returns the least that was left of its lease.
func lasts(t *testing.T, hold *conch.Hold) time.Duration {
	t.Helper()
	least := time.Until(hold.Deadline())
	for end := time.Now().Add(2 * conch.DefaultTTL); time.Now().Before(end); <-time.After(10 * time.Millisecond) {
		if err := context.Cause(hold.Context()); err != nil {
			t.Fatal(err)
		}
		least = min(least, time.Until(hold.Deadline()))
	}
	return least
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
