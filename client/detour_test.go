package client_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/client"
)

func TestTicketAfterRefusal(t *testing.T) {
	inNetwork(t, "refused at first", func(t *testing.T, n *network) {
		mended := time.Now().Add(time.Second)
		n.garble("Ticket", func(string) bool { return time.Now().Before(mended) })
		hold := must(n.client("a,b", client.Config{Eager: true}).Mutex("x").Lock(t.Context()))
		<-time.After(time.Until(mended))
		n.hangUp()
		<-time.After(ttl / 2)
		n.Crash("a")
		lasts(t, hold)
	})
}

func TestCloseFindsAPeer(t *testing.T) {
	crash := func(n *network) { n.Crash("a") }
	silence := func(n *network) { n.drop(time.Hour, "a") }
	for _, test := range []struct {
		name   string
		fail   func(*network)
		queued bool // The client's own waiter reaches the peer before that fails.
		free   time.Duration
	}{
		{"crash", crash, false, ttl / 10},
		{"silence", silence, false, ttl / 10},
		{"crash with a queued request", crash, true, ttl / 10},
		// The client cannot withdraw that request, so the peer grants it for one lease.
		{"silence with a queued request", silence, true, ttl},
	} {
		inNetwork(t, test.name, func(t *testing.T, n *network) {
			c := n.client("a,b", client.Config{Eager: true})
			must(c.Mutex("x").Lock(t.Context()))
			if !test.queued {
				test.fail(n)
			}
			own := waiter(t, c.Mutex("x"))
			if synctest.Wait(); test.queued {
				test.fail(n)
			}
			if err := c.Close(); err != nil {
				t.Error(err)
			}
			if within(t, test.free, n.rival()); len(own) > 0 {
				t.Error("a waiter of the closed client has got the lock")
			}
		})
	}
}

// A hold without a ticket finds its own peer again, whichever the balancer chooses first.
func TestBalancerWithoutTicket(t *testing.T) {
	for turn := range 3 {
		inNetwork(t, fmt.Sprint(turn), func(t *testing.T, n *network) {
			hold := must(n.client("balancer", client.Config{TTL: 3 * time.Second}).Mutex("x").Lock(t.Context()))
			<-time.After(time.Second)
			n.mu.Lock()
			n.turn = turn
			n.mu.Unlock()
			n.hangUp()
			lasts(t, hold)
			check(hold.Unlock())
			within(t, ttl/10, n.rival())
		})
	}
}
