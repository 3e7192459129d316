package client_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
)

// end ends a hold of lock x through peer a.
func (n *network) end(token conch.Token) error {
	_, err := n.Peer("a").EndHold(n.t.Context(), "x", token, conch.Request{By: "root", Reason: "it hangs"})
	return err
}

// EndHold succeeds only if the hold cannot go on at another peer.
func TestForcedEndSticks(t *testing.T) {
	inNetwork(t, "no majority", func(t *testing.T, n *network) {
		hold := must(n.client("a,b", client.Config{Eager: true}).Mutex("x").Lock(t.Context()))
		n.Cut("a")
		n.drop(time.Hour, "a")
		if err := n.end(hold.Token()); err == nil || !strings.Contains(err.Error(), "no majority") {
			t.Errorf("EndHold: %v", err)
		}
	})
	inNetwork(t, "crash", func(t *testing.T, n *network) {
		hold := must(n.client("a,b", client.Config{Eager: true}).Mutex("x").Lock(t.Context()))
		n.drop(time.Hour, "a")
		check(n.end(hold.Token()))
		n.Crash("a")
		within(t, ttl/2, hold.Context().Done())
	})
}

// The voters tell a forced end from the program's own Release, which was not answered.
func TestUnansweredUnlock(t *testing.T) {
	for name, lock := range map[string]func(*client.Client) *conch.Mutex{
		"writer": func(c *client.Client) *conch.Mutex { return c.Mutex("x") },
		"reader": func(c *client.Client) *conch.Mutex { return c.RWMutex("x").RLocker() },
	} {
		inNetwork(t, name+" ended", func(t *testing.T, n *network) {
			hold := must(lock(n.client("a,b", client.Config{Eager: true})).Lock(t.Context()))
			n.drop(time.Hour, "a")
			check(n.end(hold.Token()))
			if err := hold.Unlock(); !errors.Is(err, conch.ErrLost) {
				t.Errorf("Unlock: %v", err)
			}
		})
		inNetwork(t, name+" unlocked", func(t *testing.T, n *network) {
			hold := must(lock(n.client("a,b", client.Config{Eager: true})).Lock(t.Context()))
			n.mute(time.Second)
			time.AfterFunc(time.Second/2, func() { n.drop(time.Hour, "a") })
			if err := hold.Unlock(); err != nil {
				t.Errorf("Unlock: %v", err)
			}
		})
	}
}

// Lock does not return a hold that was ended while its grant was lost.
func TestEndBeforeGrantArrives(t *testing.T) {
	inNetwork(t, "repeated", func(t *testing.T, n *network) {
		m := n.client("a", client.Config{}).Mutex("x")
		check(must(m.Lock(t.Context())).Unlock())
		n.mute(time.Second)
		got := waiter(t, m)
		<-time.After(time.Second / 2)
		ended := must(n.Peer("a").EndAnyHold(t.Context(), "x", conch.Request{By: "root", Reason: "it hangs"}))
		n.hangUp()
		if hold := within(t, ttl/2, got); uint64(hold.Token()) == ended.Token {
			t.Error("Lock has returned the ended hold")
		}
	})
}
