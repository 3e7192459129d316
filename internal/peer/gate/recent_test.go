package gate_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/peer/gate"
	"github.com/conchlock/conch/internal/sys/backoff"
	"github.com/conchlock/conch/internal/sys/env"
)

// countedVoters counts the questions about reservations.
type countedVoters struct {
	gate.Voters
	delay     time.Duration
	questions atomic.Int64
}

func (v *countedVoters) Reservation(ctx context.Context, lock string) (*reservation.Reservation, error) {
	v.questions.Add(1)
	backoff.Sleep(ctx, v.delay)
	return v.Voters.Reservation(ctx, lock)
}

func beginAs(owner string) locker.Request {
	return locker.Request{Claim: reservation.Claim{Purpose: reservation.ToBegin, Selector: reservation.Selector{Owner: owner}}}
}

func TestWaitersShareTheirQuestions(t *testing.T) {
	run(t, func(c cluster) {
		c.lock(c.at("a"), conch.WithLease(time.Hour))
		b := env.Open(c.Peer("b"))
		voters := &countedVoters{Voters: b.Records, delay: 500 * time.Millisecond}
		g := gate.New(b.Node, b.GateState, voters)
		for i := range 60 {
			go func() { _, _ = g.Acquire(c.t.Context(), "x", beginAs(fmt.Sprint("owner-", i))) }()
			pass(67 * time.Millisecond)
		}
		voters.questions.Store(0)
		const seconds = 20
		pass(seconds * time.Second)
		if n := voters.questions.Load(); n < seconds/2 || n > seconds+1 {
			c.t.Errorf("the waiters have asked %d times in %d s, want about once a second", n, seconds)
		}
	})
}

func TestShortWaitForLongLeaseAsksNothing(t *testing.T) {
	run(t, func(c cluster) {
		c.lock(c.at("a"), conch.WithLease(time.Hour))
		c.rival(c.at("c")) // It holds the line.
		b := env.Open(c.Peer("b"))
		for owner, asks := range map[string]bool{reservation.LeasePrefix + "new": false, "pipeline": true} {
			voters := &countedVoters{Voters: b.Records}
			_, err := gate.New(b.Node, b.GateState, voters).Acquire(c.within(900*time.Millisecond), "x", beginAs(owner))
			c.want(err, context.DeadlineExceeded)
			if n := voters.questions.Load(); (n > 0) != asks {
				c.t.Errorf("the waiter %s has asked %d times", owner, n)
			}
		}
	})
}

func TestRepeatedBeginOfLongLeaseSkipsTheLine(t *testing.T) {
	run(t, func(c cluster) {
		owner := c.at("a").Reservation(reservation.LeasePrefix + "repeats")
		c.want(owner.Acquire(c.within(time.Minute), time.Hour), nil)
		c.rival(c.at("c")) // It holds the line.
		c.want(owner.Acquire(c.within(2*time.Second), time.Hour), nil)
	})
}

func TestAnswerFromBeforeACallIsNotShared(t *testing.T) {
	run(t, func(c cluster) {
		b := env.Open(c.Peer("b"))
		g := gate.New(b.Node, b.GateState, b.Records)
		owner := c.at("a").Reservation("former")
		c.want(owner.Acquire(c.within(time.Minute), time.Hour), nil)
		c.rival(c.at("d")) // A spare learns of the release only at its next poll.
		pass(time.Millisecond)
		if g.Lacks(c.soon(), "x", reservation.Selector{Owner: "former"}) || !g.Lacks(c.soon(), "x", reservation.Selector{Owner: "other"}) {
			c.t.Fatal("the gate is wrong about the owner")
		}
		c.releases(owner, true)
		if _, err := g.Acquire(c.within(time.Second), "x", beginAs("former")); err == nil {
			c.t.Error("the former owner has overtaken a waiter")
		}
	})
}
