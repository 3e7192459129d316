package client_test

import (
	"fmt"
	"testing"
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
	for name, fail := range map[string]func(*network){
		"crash":   func(n *network) { n.Crash("a") },
		"silence": func(n *network) { n.drop(time.Hour, "a") },
	} {
		inNetwork(t, name, func(t *testing.T, n *network) {
			c := n.client("a,b", client.Config{Eager: true})
			must(c.Mutex("x").Lock(t.Context()))
			own := waiter(t, c.Mutex("x"))
			fail(n)
			if err := c.Close(); err != nil {
				t.Error(err)
			}
			if within(t, ttl/10, n.rival()); len(own) > 0 {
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
