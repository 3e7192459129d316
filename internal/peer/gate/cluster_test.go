package gate_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
)

const ttl = conch.DefaultTTL

var operator = conch.Request{By: "the operator", Reason: "the runner is gone"}

// cluster has the voters a, b and c, and the spare d.
type cluster struct {
	*conchtest.Cluster
	t *testing.T
}

func run(t *testing.T, test func(c cluster)) {
	t.Parallel()
	runAlone(t, test)
}

func runAlone(t *testing.T, test func(c cluster)) {
	synctest.Test(t, func(t *testing.T) {
		test(cluster{conchtest.NewInvited(t, 4, func(cfg *conch.Config) { cfg.NoVote = cfg.Name == "d" }), t})
	})
}

// both runs a test with the peers themselves, and with their clients.
func both(t *testing.T, test func(c cluster, at func(peer string) *conch.Mutex)) {
	t.Parallel()
	t.Run("peer", func(t *testing.T) { run(t, func(c cluster) { test(c, c.at) }) })
	t.Run("client", func(t *testing.T) {
		run(t, func(c cluster) { test(c, func(peer string) *conch.Mutex { return c.Client(peer).Mutex("x") }) })
	})
}

func (c cluster) at(peer string) *conch.Mutex { return c.Peer(peer).Mutex("x") }

// pass lets virtual time go by.
func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func (c cluster) within(d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(c.t.Context(), d)
	c.t.Cleanup(cancel)
	return ctx
}

// soon is the context of a call that waits for no lease.
func (c cluster) soon() context.Context { return c.within(2 * ttl) }

func (c cluster) want(err, kind error) {
	c.t.Helper()
	if !errors.Is(err, kind) {
		c.t.Fatalf("got %v, want %v", err, kind)
	}
}

func (c cluster) lock(m *conch.Mutex, options ...conch.Option) *conch.Hold {
	c.t.Helper()
	h, err := m.Lock(c.soon(), options...)
	c.want(err, nil)
	return h
}

// tries checks the result of a try, and gives the lock back.
func (c cluster) tries(m *conch.Mutex, kind error, options ...conch.Option) {
	c.t.Helper()
	h, err := m.TryLock(c.t.Context(), options...)
	if c.want(err, kind); err == nil {
		c.want(h.Unlock(), nil)
	}
}

func (c cluster) releases(r *conch.Reservation, want bool) {
	c.t.Helper()
	if got, err := r.Release(c.soon()); got != want || err != nil {
		c.t.Fatalf("Release returned %v, %v, want %v", got, err, want)
	}
}

// rival waits for a lock, and returns a channel that gets the hold.
func (c cluster) rival(m *conch.Mutex, options ...conch.Option) <-chan *conch.Hold {
	entered := make(chan *conch.Hold, 1)
	go func() {
		if h, err := m.Lock(c.t.Context(), options...); err == nil {
			entered <- h
		}
	}()
	pass(time.Second)
	return entered
}

func (c cluster) enters(rival <-chan *conch.Hold, within time.Duration) *conch.Hold {
	c.t.Helper()
	select {
	case h := <-rival:
		return h
	case <-time.After(within):
		c.t.Fatalf("the rival has not got the lock within %s", within)
		return nil
	}
}

func (c cluster) waits(rival <-chan *conch.Hold, d time.Duration) {
	c.t.Helper()
	if pass(d); len(rival) > 0 {
		c.t.Fatal("the rival has got the lock")
	}
}
