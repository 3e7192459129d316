package client_test

import (
	"context"
	"crypto/sha512"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/view"
)

// told has what a watch has told so far.
type told[T any] struct {
	mu  sync.Mutex
	all []T
}

// record starts a watch, which must last until the test ends.
func record[T any](t *testing.T, watch func(ctx context.Context, lock string, tell func(T) error) error, lock string) *told[T] {
	w := new(told[T])
	var watching sync.WaitGroup
	t.Cleanup(watching.Wait)
	watching.Go(func() {
		err := watch(t.Context(), lock, func(seen T) error {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.all = append(w.all, seen)
			return nil
		})
		if !errors.Is(err, context.Canceled) {
			t.Errorf("the watch of %q has ended: %v", lock, err)
		}
	})
	return w
}

// after lets time pass, and returns all that was told.
func (w *told[T]) after(d time.Duration) []T {
	<-time.After(d)
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.all)
}

// lastAfter lets time pass, and returns what was told last.
func (w *told[T]) lastAfter(d time.Duration) T {
	all := w.after(d)
	return all[len(all)-1]
}

func peersWatch(c *client.Client) func(context.Context, string, func(conch.Status) error) error {
	return func(ctx context.Context, _ string, tell func(conch.Status) error) error {
		return c.WatchPeers(ctx, tell)
	}
}

// link is what a test can do to the connections of a client of sockets.
type link struct {
	frozen   sync.Map     // has a channel for each peer whose answers wait until that is closed
	byteTime atomic.Int64 // how long each byte of an answer takes
	received atomic.Int64
}

func (l *link) freeze(peer string) (thaw func()) {
	thawed := make(chan struct{})
	l.frozen.Store(peer, thawed)
	return sync.OnceFunc(func() { close(thawed) })
}

type linkConn struct {
	net.Conn
	link *link
	peer string
}

func (c linkConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if thawed, ok := c.link.frozen.Load(c.peer); ok {
		<-thawed.(chan struct{})
	}
	c.link.received.Add(int64(n))
	<-time.After(time.Duration(int64(n) * c.link.byteTime.Load()))
	return n, err
}

// linked returns a client of the sockets of peers such as "a,b".
func linked(t *testing.T, cluster *conchtest.Cluster, peers string) (*client.Client, *link) {
	l, on := new(link), client.EnvOf(cluster.Client("a"))
	dial := func(ctx context.Context, network, path string) (net.Conn, error) {
		conn, err := on.Dial(ctx, network, path)
		if err != nil {
			return nil, err
		}
		return linkConn{conn, l, strings.TrimPrefix(path, "conchtest/")}, nil
	}
	cfg := client.Config{Addr: "unix:conchtest/" + strings.ReplaceAll(peers, ",", ",unix:conchtest/")}
	c := must(client.New(env.On(cfg, env.Client{Clock: on.Clock, Dial: dial})))
	t.Cleanup(func() { _ = c.Close() })
	return c, l
}

func inCluster(t *testing.T, peers int, test func(*testing.T, *conchtest.Cluster)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(t, conchtest.New(t, peers)) })
}

func TestWatchLeavesAPeerWithoutAMajority(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, cluster *conchtest.Cluster) {
		c := cluster.Client("a,b,c")
		leaders, peers := record(t, c.WatchLeader, "x"), record(t, peersWatch(c), "")
		if s := peers.lastAfter(time.Second); s.Name != "a" {
			t.Fatalf("the watches begin at %s", s.Name)
		}

		cluster.Cut("a")
		hold := must(cluster.Peer("b").Mutex("x").Lock(t.Context()))
		if h := leaders.lastAfter(5 * time.Second); h.Token != uint64(hold.Token()) || h.Silent {
			t.Errorf("the leader is %+v", h)
		}
		if s := peers.lastAfter(0); s.Name == "a" {
			t.Error("the watch of the peers has stayed")
		}
	})
}

func TestWatchLeavesAFrozenPeer(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, cluster *conchtest.Cluster) {
		c, link := linked(t, cluster, "a,b")
		views := record(t, c.Watch, "x")
		views.after(time.Second)

		defer link.freeze("a")()
		must(cluster.Peer("c").Mutex("x").Lock(t.Context()))
		if v := views.lastAfter(5 * time.Second); v.Peer != "b" || v.Incomplete != "" || v.Lock("x").Holder == nil {
			t.Errorf("the view is %+v", v)
		}
	})
}

func TestWatchOfAFrozenOnlyPeerSaysSoAndGoesOn(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, cluster *conchtest.Cluster) {
		hold := must(cluster.Peer("c").Mutex("x").Lock(t.Context()))
		c, link := linked(t, cluster, "a")
		leaders, unused, peers := record(t, c.WatchLeader, "x"), record(t, c.Watch, "unused"), record(t, peersWatch(c), "")
		leaders.after(time.Second)

		thaw := link.freeze("a")
		defer thaw()
		if h := leaders.lastAfter(5 * time.Second); h.Token != uint64(hold.Token()) || !h.Silent {
			t.Errorf("the leader is %+v", h)
		}
		if v := unused.lastAfter(0); v.Incomplete == "" || len(v.Silent) != 1 || v.Silent[0].Peer != "a" {
			t.Errorf("the view is %+v", v)
		}
		if s := peers.lastAfter(0); s.Silent == "" {
			t.Errorf("the status is %+v", s)
		}
		if n := len(unused.after(12 * time.Second)); n != 2 {
			t.Errorf("%d views were told", n)
		}

		thaw()
		if h, v, s := leaders.lastAfter(2*time.Second), unused.lastAfter(0), peers.lastAfter(0); h.Silent || v.Incomplete != "" || s.Silent != "" {
			t.Errorf("the watches have not recovered: %+v, %+v, %+v", h, v, s)
		}
	})
}

func TestWatchOverALinkThatDropsAllSaysSo(t *testing.T) {
	inNetwork(t, "tcp", func(t *testing.T, n *network) {
		views := record(t, n.client("a", client.Config{TTL: time.Hour}).Watch, "x")
		views.after(time.Second)
		n.drop(10*time.Second, "a")
		if v := views.lastAfter(5 * time.Second); v.Incomplete == "" {
			t.Errorf("the view is %+v", v)
		}
		if v := views.lastAfter(30 * time.Second); v.Incomplete != "" {
			t.Errorf("the watch has not recovered: %+v", v)
		}
	})
}

func TestWatchStaysQuietWhileNoPeerHasAMajority(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, cluster *conchtest.Cluster) {
		views := record(t, cluster.Client("a,b,c").Watch, "x")
		cluster.Cut("a")
		cluster.Cut("b")
		if before, after := len(views.after(20*time.Second)), len(views.after(time.Minute)); after != before {
			t.Errorf("%d more views were told", after-before)
		}

		cluster.Heal()
		must(cluster.Peer("b").Mutex("x").Lock(t.Context()))
		if v := views.lastAfter(5 * time.Second); v.Lock("x").Holder == nil {
			t.Errorf("the view is %+v", v)
		}
	})
}

func TestWatchOverASlowLinkIsNotSilent(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, cluster *conchtest.Cluster) {
		for i := range 200 {
			must(cluster.Peer("a").Mutex(fmt.Sprintf("%0200d", i)).Lock(t.Context()))
		}
		c, link := linked(t, cluster, "a")
		link.byteTime.Store(int64(time.Second / 10_000)) // A view takes over 5 seconds.
		views := record(t, c.Watch, "").after(20 * time.Second)
		if len(views) < 2 || slices.ContainsFunc(views, func(v view.View) bool { return v.Incomplete != "" }) {
			t.Errorf("%d views were told, and they are too few or incomplete", len(views))
		}
		link.byteTime.Store(0)
		<-time.After(2 * time.Second)
	})
}

// A watch gives up on a silent peer if its first view is late. Over TCP, that view must come in small frames.
func TestWatchOverASlowTCPLinkKeepsItsConnection(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, cluster *conchtest.Cluster) {
		const locks = 1000
		for i := range locks {
			name := fmt.Sprintf("%x", sha512.Sum512(fmt.Append(nil, i))) // It cannot be compressed much.
			must(cluster.Peer("a").Mutex(name).Lock(t.Context()))
		}

		slow, on := new(link), client.EnvOf(cluster.Client("a"))
		dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
			conn, err := on.Dial(ctx, "unix", "conchtest/a")
			return linkConn{conn, slow, "a"}, err
		}
		c := must(client.New(env.On(client.Config{Addr: "127.0.0.1:1"}, env.Client{Clock: on.Clock, Dial: dial})))
		defer c.Close()

		slow.byteTime.Store(int64(time.Second / 6_000)) // A view takes over 16 seconds.
		enough := errors.New("a view has come")
		err := c.Watch(t.Context(), "", func(v view.View) error {
			if len(v.Locks) != locks {
				t.Errorf("the view has %d locks, want %d", len(v.Locks), locks)
			}
			return enough
		})
		if !errors.Is(err, enough) {
			t.Errorf("the watch has ended without a view: %v", err)
		}
		slow.byteTime.Store(0)
		<-time.After(10 * time.Second)
	})
}

func TestWatchStaysStaleUntilTheNextStreamHasAView(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, cluster *conchtest.Cluster) {
		c, link := linked(t, cluster, "a")
		views := record(t, c.Watch, "")
		views.after(time.Second)
		cluster.Stop("a")
		before := len(views.after(2 * time.Second))

		thaw := link.freeze("a")
		peer := cluster.Restart("a")
		for i := range 200 {
			must(peer.Mutex(fmt.Sprintf("%0200d", i)).Lock(t.Context()))
		}
		link.byteTime.Store(int64(time.Second / 10_000))
		thaw()
		if v := views.after(10 * time.Second)[before]; len(v.Locks) != 200 {
			t.Errorf("after the restart, the first view is %+v", v)
		}
		link.byteTime.Store(0)
		<-time.After(2 * time.Second)
	})
}

func TestWatchesOfAClientShareOneCheck(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, cluster *conchtest.Cluster) {
		idleBytes := func(watches int) int64 {
			c, link := linked(t, cluster, "a")
			for range watches {
				record(t, c.WatchLeader, "x")
			}
			<-time.After(time.Second)
			link.received.Store(0)
			<-time.After(20 * time.Second)
			return link.received.Load()
		}
		if one, many := idleBytes(1), idleBytes(100); many > 2*one {
			t.Errorf("one idle watch receives %d bytes, and 100 receive %d", one, many)
		}
	})
}

func TestWatchKeepsMovingHoldsThroughRestarts(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, cluster *conchtest.Cluster) {
		var holds []*conch.Hold
		for _, peers := range []string{"a", "b", "a,b,c"} {
			c := cluster.Client(peers)
			holds = append(holds, must(c.RWMutex("group").RLocker().Lock(t.Context())), must(c.Mutex("lead of "+peers).Lock(t.Context())))
		}
		var groups []*told[view.View]
		var leaders []*told[view.Holder]
		for _, peers := range []string{"a", "a,b,c", "b,c"} {
			c := cluster.Client(peers)
			groups = append(groups, record(t, c.Watch, "group"), record(t, c.Watch, ""))
			leaders = append(leaders, record(t, c.WatchLeader, "lead of a"), record(t, c.WatchLeader, "lead of a,b,c"))
		}

		for i, peer := range []string{"a", "b", "c", "a", "b", "c"} {
			<-time.After(3 * time.Second)
			cluster.Stop(peer)
			<-time.After(time.Duration(i) * 300 * time.Millisecond)
			cluster.Restart(peer)
		}
		<-time.After(3 * time.Second)
		for i := range groups {
			for _, v := range groups[i].after(0) {
				if l := v.Lock("group"); len(l.Sharers) != 3 {
					t.Errorf("watch %d lacks a sharer: %+v", i, v)
				}
			}
			for _, h := range leaders[i].after(0) {
				if h.Token == 0 {
					t.Errorf("watch %d lacks the leader: %+v", i, h)
				}
			}
		}

		// The end of a hold that has moved is told at once.
		for _, hold := range holds {
			if err := hold.Unlock(); err != nil {
				t.Fatal(err)
			}
		}
		<-time.After(200 * time.Millisecond)
		for i := range groups {
			if v, h := groups[i].lastAfter(0), leaders[i].lastAfter(0); v.Lock("group").Holder != nil || h.Token != 0 || h.Silent {
				t.Errorf("after the release, watch %d has %+v and %+v", i, v, h)
			}
		}
	})
}

func TestWatchKeepsAHoldThroughTheRestartOfTheOnlyPeer(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, cluster *conchtest.Cluster) {
		holder := cluster.Client("a")
		hold := must(holder.Mutex("x").Lock(t.Context()))
		leaders := record(t, cluster.Client("a").WatchLeader, "x")
		leaders.after(time.Second)

		cluster.CutClient(holder) // It comes back after the watch.
		cluster.Restart("a")
		<-time.After(1500 * time.Millisecond)
		cluster.HealClient(holder)
		all := leaders.after(10 * time.Second)
		if context.Cause(hold.Context()) != nil || all[len(all)-1].Silent || slices.ContainsFunc(all, func(h view.Holder) bool { return h.Token == 0 }) {
			t.Errorf("the hold has %v, and the leaders are %+v", context.Cause(hold.Context()), all)
		}
	})
}

func TestWatchForgetsAHolderThatDoesNotComeBack(t *testing.T) {
	for name, fail := range map[string]func(*conchtest.Cluster, *client.Client){
		"its client is cut off":       (*conchtest.Cluster).CutClient,
		"the peer of the watch fails": func(c *conchtest.Cluster, _ *client.Client) { c.Crash("a") },
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 3, func(t *testing.T, cluster *conchtest.Cluster) {
				holder, c := cluster.Client("a"), cluster.Client("a,b")
				must(holder.Mutex("x").Lock(t.Context()))
				leaders, views := record(t, c.WatchLeader, "x"), record(t, c.Watch, "")
				leaders.after(time.Second)

				fail(cluster, holder)
				if h := leaders.lastAfter(3500 * time.Millisecond); h.Token == 0 || !h.Silent {
					t.Errorf("during its lease, the leader is %+v", h)
				}
				if _, err := c.Leader(t.Context(), "x"); err == nil {
					t.Error("a single call has found the leader")
				}
				if h, v := leaders.lastAfter(6*time.Second), views.lastAfter(0); h.Token != 0 || h.Silent || len(v.Locks) > 0 {
					t.Errorf("after its lease, the watches have %+v and %+v", h, v)
				}
			})
		})
	}
}

func TestRenewalsDoNotFloodAWatch(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, cluster *conchtest.Cluster) {
		for _, peer := range []string{"a", "b", "c"} {
			must(cluster.Client(peer).RWMutex("x").RLocker().Lock(t.Context()))
			<-time.After(170 * time.Millisecond) // Their renewals do not coincide.
		}
		views, ttl := record(t, cluster.Client("a").Watch, "x"), cluster.Peer("a").Status().TTL
		before := len(views.after(time.Second))

		for range 100 {
			v := views.lastAfter(ttl / 25)
			for _, h := range v.Lock("x").Sharers {
				if !h.Deadline.After(time.Now()) {
					t.Fatalf("at %v, the lease of a living holder is over: %+v", time.Now(), h)
				}
			}
		}
		if n := len(views.after(0)) - before; n > 12 {
			t.Errorf("%d views were told in four TTLs", n)
		}
	})
}

func TestWatchOfAPeerThatIsFrozenFromTheStartFails(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, cluster *conchtest.Cluster) {
		// The kernel accepts connections and bytes for a stopped process.
		dial := func(context.Context, string, string) (net.Conn, error) {
			near, far := net.Pipe()
			go func() { _, _ = io.Copy(io.Discard, far) }()
			return near, nil
		}
		on := env.Client{Clock: client.EnvOf(cluster.Client("a")).Clock, Dial: dial}
		c := must(client.New(env.On(client.Config{Addr: "unix:frozen"}, on)))
		defer func() { _ = c.Close() }()

		ctx, cancel := context.WithTimeout(t.Context(), 13*time.Second)
		defer cancel()
		began := time.Now()
		err := c.Watch(ctx, "x", func(v view.View) error { return fmt.Errorf("it has told %+v", v) })
		if !errors.Is(err, client.ErrNoPeer) || time.Since(began) < 10*time.Second {
			t.Errorf("after %s, the watch ends with %v", time.Since(began), err)
		}
	})
}
