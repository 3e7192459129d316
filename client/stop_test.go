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
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
	"github.com/conchlock/conch/proto/conch/v1/conchv1connect"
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

// lateTicket delivers a ticket just as its hold ends, and delays Release so that other calls overtake it.
type lateTicket struct{ conchv1connect.LocksClient }

func (l lateTicket) Ticket(ctx context.Context, r *conchv1.TicketRequest) (*conchv1.TicketResponse, error) {
	answer, err := l.LocksClient.Ticket(ctx, r)
	<-ctx.Done()
	return answer, err
}

func (l lateTicket) Release(ctx context.Context, r *conchv1.ReleaseRequest) (*conchv1.ReleaseResponse, error) {
	<-time.After(time.Millisecond)
	return l.LocksClient.Release(ctx, r)
}

// A hold that is unlocked at a stopping peer is freed there, even if its ticket arrives during the Unlock.
func TestTicketArrivesDuringUnlock(t *testing.T) {
	inNetwork(t, "a stops", func(t *testing.T, n *network) {
		c := n.client("a,b", client.Config{})
		hold := must(c.Mutex("x").Lock(t.Context()))
		synctest.Wait()
		client.WrapCalls(c, func(calls conchv1connect.LocksClient) conchv1connect.LocksClient { return lateTicket{calls} })

		go n.Stop("a")
		<-time.After(ttl / 40) // The client has a session at b by then, and a still carries the hold.

		check(hold.Unlock())
		within(t, ttl/10, n.rival())
	})
}
