package client_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/conchtest"
)

// A peer that is stopped waits for a holder that cannot move, and not for the rest of the lease.
func TestStopEndsWithHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.New(t, 3, func(c *conch.Config) { c.TTL, c.Algorithm = time.Minute, "lamport" })
		stopped := make(chan bool, 1)
		err := cluster.Client("a").Mutex("x").Do(t.Context(), func(ctx context.Context, _ conch.Token) error {
			go func() { cluster.Stop("a"); stopped <- true }()
			within(t, time.Second, ctx.Done())
			if _, err := cluster.Peer("b").Mutex("x").TryLock(t.Context()); !errors.Is(err, conch.ErrNotAcquired) || len(stopped) > 0 {
				t.Errorf("while the holder winds down, TryLock returns %v, and %d peers have stopped", err, len(stopped))
			}
			return nil
		})
		if !errors.Is(err, conch.ErrLost) {
			t.Errorf("Do returns %v, want ErrLost", err)
		}
		within(t, time.Second, stopped)
	})
}

// When Unlock returns, the lock is free, however soon it follows another Unlock.
func TestFreeAfterUnlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.New(t, 1)
		c := cluster.Client("a")
		for range 200 {
			enters(t, c, "x")
			if locks := cluster.Peer("a").Status().Locks; len(locks) > 0 {
				t.Fatalf("after Unlock, the peer has %+v", locks)
			}
		}
	})
}

// An Unlock that does not reach the peer is sent again when the connection is back.
func TestUnheardUnlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.New(t, 1)
		c := cluster.Client("a")
		err := c.Mutex("x").Do(t.Context(), func(context.Context, conch.Token) error {
			cluster.CutClient(c)
			return nil
		})
		cluster.HealClient(c)
		<-time.After(time.Second)
		if locks := cluster.Peer("a").Status().Locks; err != nil || len(locks) > 0 {
			t.Errorf("Do returns %v, and the peer has %+v", err, locks)
		}
	})
}

// A peer that stops lets all holds go. Resuming them there would cost the time that they need to move.
func TestNoResumeAtStoppingPeer(t *testing.T) {
	inNetwork(t, "a stops", func(t *testing.T, n *network) {
		c := n.client("a,b", client.Config{Eager: true})
		holds := []*conch.Hold{must(c.Mutex("x").Lock(t.Context())), must(c.RWMutex("y").RLock(t.Context()))}
		<-time.After(time.Second)

		n.Stop("a")
		for _, hold := range holds {
			lasts(t, hold)
		}
		if got := client.Moves(c); got != len(holds) {
			t.Errorf("%d holds have made %d moves", len(holds), got)
		}
	})
}
