package client_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
)

// A hold that was lost while the connection was gone is free for others when its lease has
// ended, though the session lives on, and the program does not unlock it.
func TestLostHoldIsFree(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newMachine(t)
		addr := m.alone(conch.Config{TTL: time.Second})
		p, through := m.newProxy(addr)
		ours, theirs := m.dial(client.Config{Addr: through, TTL: time.Hour}), m.dial(client.Config{Addr: addr})
		hold, err := ours.Mutex("x").Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		p.cut(true)
		<-hold.Context().Done()
		p.cut(false)
		enters(t, theirs, "x")
		if time.Now().Before(hold.Deadline()) {
			t.Error("somebody else enters before the lease has ended: so long its holder may take to stop")
		}
		if err := hold.Unlock(); !errors.Is(err, conch.ErrLost) {
			t.Errorf("Unlock: %v", err)
		}
	})
}

// An Unlock that the peer has not heard of is told when the connection is there again, also
// if that is at the last moment of the session, and another call saves it.
func TestUnlockIsTold(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newMachine(t)
		addr := m.alone(conch.Config{TTL: time.Hour})
		p, through := m.newProxy(addr)
		ours, theirs := m.dial(client.Config{Addr: through, TTL: 3 * time.Second}), m.dial(client.Config{Addr: addr})
		var holds []*conch.Hold
		for _, lock := range []string{"x", "until the session is about to end"} {
			hold, err := ours.Mutex(lock).Lock(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			holds = append(holds, hold)
		}
		p.cut(true)
		if err := holds[0].Unlock(); err != nil {
			t.Error(err)
		}
		<-holds[1].Context().Done()
		p.cut(false)
		enters(t, ours, "y")
		enters(t, theirs, "x")
	})
}

// The same holds for an Unlock whose connection breaks under it.
func TestBrokenUnlockIsTold(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newMachine(t)
		addr := m.alone(conch.Config{TTL: time.Hour})
		p, through := m.newProxy(addr)
		ours, theirs := m.dial(client.Config{Addr: through, TTL: time.Hour}), m.dial(client.Config{Addr: addr})
		for range 5 {
			enters(t, ours, "y")
			hold, err := ours.Mutex("x").Lock(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			l := &late{make(chan struct{}), make(chan struct{}), make(chan struct{})}
			p.late.Store(l)
			if err := hold.Unlock(); err != nil {
				t.Error(err)
			}
			enters(t, theirs, "x")
			close(l.goOn)
			<-l.heard
		}
	})
}

// Who looks after many an Unlock sees that nothing is held.
func TestLookAfterUnlocks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newMachine(t)
		addr := m.alone(conch.Config{TTL: time.Hour})
		c := m.dial(client.Config{Addr: addr})
		for range 100 {
			enters(t, c, "x")
			enters(t, c, "x")
			status, err := c.Status(t.Context())
			if err != nil || len(status.Locks) > 0 {
				t.Fatalf("%+v, %v", status.Locks, err)
			}
		}
	})
}

// A wish that is given up while nobody answers keeps nobody waiting afterwards.
func TestGivingUpIsTold(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newMachine(t)
		peers, _, addrs := m.start(1, conch.Config{TTL: time.Hour})
		p, through := m.newProxy(addrs[0])
		ours, theirs := m.dial(client.Config{Addr: through, TTL: time.Hour}), m.dial(client.Config{Addr: addrs[0]})
		hold, err := theirs.Mutex("x").Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		gaveUp := make(chan error, 1)
		go func() {
			_, err := ours.Mutex("x").Lock(ctx)
			gaveUp <- err
		}()
		awaitWaiters(t, peers[0], "x", 1)
		p.cut(true)
		cancel()
		if err := <-gaveUp; !errors.Is(err, context.Canceled) {
			t.Errorf("Lock: %v", err)
		}
		p.cut(false)
		awaitWaiters(t, peers[0], "x", 0)
		if err := hold.Unlock(); err != nil {
			t.Error(err)
		}
	})
}

// enters locks and unlocks, in time.
func enters(t *testing.T, c *client.Client, lock string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	hold, err := c.Mutex(lock).Lock(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if err := hold.Unlock(); err != nil {
		t.Error(err)
	}
}

// No program is told of a lease that is longer than the TTL of the peers, whatever the
// algorithm: so long a peer that has crashed waits before it takes part again.
func TestLeaseIsBounded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const ttl = 2 * time.Second
		m := newMachine(t)
		p, through := m.newProxy(m.alone(conch.Config{TTL: ttl, Algorithm: "ricart-agrawala"}))
		c := m.dial(client.Config{Addr: through, TTL: time.Hour})
		hold, err := c.Mutex("x").Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if d := time.Until(hold.Deadline()); d > ttl {
			t.Errorf("a lease of %s", d)
		}
		p.cut(true) // the peer is gone
		<-hold.Context().Done()
		if err := hold.Unlock(); !errors.Is(err, conch.ErrLost) {
			t.Errorf("Unlock, when others may have been inside: %v", err)
		}
	})
}
