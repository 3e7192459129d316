package gate_test

import (
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
)

func TestWaiterAtVoterDoesNotWaitForItsPoll(t *testing.T) {
	both(t, func(c cluster, at func(string) *conch.Mutex) {
		const poll = ttl / 20
		lease := conch.WithLease(time.Minute)
		for i, options := range [][]conch.Option{nil, {lease}, nil, {lease}} {
			holder := c.lock(at("a"), lease)
			rival := c.rival(at("b"), options...)
			pass(time.Duration(i+1) * poll / 5)
			c.want(holder.Unlock(), nil)
			c.want(c.enters(rival, poll/10).Unlock(), nil)
		}
	})
}

func TestLeaseWaitersAreServedInOrder(t *testing.T) {
	both(t, func(c cluster, at func(string) *conch.Mutex) {
		lease := conch.WithLease(time.Minute)
		c.want(c.lock(c.Peer("a").Mutex("sets the mark"), lease).Unlock(), nil)
		pass(3 * ttl)
		holder := c.lock(at("a"))
		var waiters []<-chan *conch.Hold
		for _, peer := range []string{"c", "b", "b", "b", "b"} {
			waiters = append(waiters, c.rival(at(peer), lease))
		}
		for _, next := range waiters {
			c.want(holder.Unlock(), nil)
			holder = c.enters(next, ttl)
			pass(2 * time.Second)
		}
	})
}

func TestTrySaysWhoHasReserved(t *testing.T) {
	both(t, func(c cluster, at func(string) *conch.Mutex) {
		lease := conch.WithLease(time.Minute)
		c.lock(at("a"), lease, conch.WithLabel("the export"))
		try := func(options ...conch.Option) {
			c.t.Helper()
			_, err := at("b").TryLock(c.t.Context(), options...)
			if c.want(err, conch.ErrTaken); !strings.Contains(err.Error(), "reserved by the export") {
				c.t.Errorf("the error does not name the owner: %v", err)
			}
		}
		try()
		try(lease)
		c.rival(at("c"), lease) // It holds the line.
		try()
		try(lease)
	})
}
