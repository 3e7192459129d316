package gate_test

import (
	"context"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/peer/gate"
	"github.com/conchlock/conch/internal/sys/env"
)

// The cause of a context may be an error about another lock. It says nothing about this one.

func TestLossOfAnotherLeaseIsNoAnswer(t *testing.T) {
	both(t, func(c cluster, at func(string) *conch.Mutex) {
		other := c.lock(c.Peer("a").Mutex("y"), conch.WithLease(time.Minute))
		_, err := c.Peer("b").EndAnyHold(c.soon(), "y", operator)
		c.want(err, nil)
		<-other.Context().Done()

		r := at("a").Reservation("build")
		c.want(r.Acquire(c.soon(), time.Hour), nil)
		if _, err = r.Release(other.Context()); err == nil {
			c.t.Error("a release that was cancelled reports success")
		}
		c.releases(r, true)

		h := c.lock(at("a"), conch.WithLease(time.Hour))
		_, err = h.Note(other.Context())
		c.want(err, context.Cause(other.Context()))
		c.want(h.Unlock(), nil)
	})
}

func TestRefusalOfAnotherLockIsNoAnswer(t *testing.T) {
	run(t, func(c cluster) {
		r := c.at("a").Reservation("build")
		c.want(r.Acquire(c.soon(), time.Hour), nil)
		pass(2 * ttl)
		c.Crash("a")
		c.Stop("b")
		env.Open(c.Cluster).DropRecords("b")
		c.Restart("b") // Callers now wait at the gate, because nobody can confirm the memo.
		c.Settle()
		for _, cause := range []error{reservation.ErrReserved, gate.ErrUnread} {
			for _, option := range []conch.Option{conch.WithLabel("plain"), conch.WithOwner("build"), conch.WithLease(time.Hour)} {
				ctx, cancel := context.WithTimeoutCause(c.t.Context(), 4*ttl, cause)
				_, err := c.at("c").Lock(ctx, option)
				cancel()
				c.want(err, cause)
			}
		}
	})
}
