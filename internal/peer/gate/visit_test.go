package gate_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/hold/quota"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/peer/gate"
	"github.com/conchlock/conch/internal/peer/node"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/sys/env"
)

var build = reservation.Selector{Owner: "build"}

// visit takes a visit at a, as the service does for a client.
func (c cluster) visit(p reservation.Purpose) locker.PeerHold {
	c.t.Helper()
	h, err := env.Open(c.Peer("a")).Acquire(c.soon(), "x", locker.Request{Claim: reservation.Claim{Purpose: p, Selector: build}})
	c.want(err, nil)
	return h.(locker.PeerHold)
}

func change(a reservation.Action) reservation.Change {
	return reservation.Change{Action: a, Selector: build, Length: time.Hour}
}

func TestNoReservationWithoutTheMark(t *testing.T) {
	run(t, func(c cluster) {
		c.want(c.visit(reservation.ToBegin).Reserve(c.soon(), change(reservation.Begin)), fault.ErrAskAgain)
	})
}

func TestLateReleaseFreesNothing(t *testing.T) {
	run(t, func(c cluster) {
		r := c.at("a").Reservation("build")
		c.want(r.Acquire(c.soon(), time.Hour), nil)
		v := c.visit(reservation.ToBegin)
		c.want(v.Reserve(c.soon(), change(reservation.Remove)), nil)
		c.want(v.Reserve(c.soon(), change(reservation.Remove)), nil)
		c.want(v.Reserve(c.soon(), change(reservation.Begin)), fault.ErrSuperseded)
		c.want(v.Release(), nil)
		c.want(r.Acquire(c.soon(), time.Hour), nil)
		c.want(v.Reserve(c.soon(), change(reservation.Remove)), context.Canceled)
		c.want(env.Open(c.Peer("a")).ReserveInStep(c.soon(), "x", v.Token(), change(reservation.Remove)), conch.ErrNotHeld)
		c.tries(c.at("b"), conch.ErrTaken)
	})
}

// The gate trusts a removal that is not confirmed. So no disk may get one before a majority has a new
// write that closes the reservation.
func TestRemovalWaitsForAConfirmedClose(t *testing.T) {
	t.Parallel()
	for _, closed := range []bool{false, true} {
		t.Run(fmt.Sprint("closed=", closed), func(t *testing.T) {
			run(t, func(c cluster) {
				c.want(c.at("a").Reservation("build").Acquire(c.soon(), time.Hour), nil)
				if closed {
					_, err := c.Peer("a").EndAnyHold(c.soon(), "x", operator)
					c.want(err, nil)
				}
				v := c.visit(reservation.ToVisit)
				c.Cut("a")
				c.want(v.Reserve(c.within(time.Second), change(reservation.Remove)), context.DeadlineExceeded)
				written := env.Open(c.Peer("a")).Node.Views.Look("x").Memo
				if r, _, _ := memo.CutReservation([]byte(written.Text)); r == nil || !r.Closed || written.Number < v.Token() {
					c.t.Errorf("the unconfirmed memo %d of visit %d has %+v", written.Number, v.Token(), r)
				}
			})
		})
	}
}

func TestVisitIsShortAndStays(t *testing.T) {
	run(t, func(c cluster) {
		v := c.visit(reservation.ToBegin)
		_, err := v.Ticket(c.soon(), locker.Program{})
		c.want(err, fault.ErrNoTickets)
		c.want(c.Peer("a").SetNote(c.soon(), "x", conch.Token(v.Token()), []byte("note"), operator), conch.ErrNotHeld)
		_, err = env.Open(c.Peer("a")).Node.HoldOf(c.soon(), "x", v.Token(), node.Seen)
		c.want(err, conch.ErrNotHeld)
		c.enters(c.rival(c.at("b")), time.Minute)
		c.want(v.Release(), conch.ErrLost)
	})
}

func TestOneClientLeavesRoomForOthers(t *testing.T) {
	run(t, func(c cluster) {
		const limit, kept = 3 * quota.Few, quota.Few
		spare := env.Open(c.Peer("d"))
		c.want(spare.AllowReservations(c.soon(), "x", 0, false), nil)
		g := gate.New(spare.Node, spare.GateState, spare.Records).Limited(quota.Limit{Max: limit, Kept: kept})
		begin := func(client string, i int) (*node.Hold, error) {
			claim := reservation.Claim{Purpose: reservation.ToBegin, Selector: build, Client: client}
			return g.Acquire(c.soon(), fmt.Sprint(client, i), locker.Request{Claim: claim})
		}
		for i := range limit - kept {
			h, err := begin("greedy", i)
			if c.want(err, nil); i%2 == 0 { // The other visits have not written yet.
				c.want(errors.Join(h.Reserve(c.soon(), change(reservation.Begin)), h.Release()), nil)
			}
		}
		pass(time.Second)
		_, err := begin("greedy", limit)
		c.want(err, fault.ErrTooMany)
		_, repeated := begin("greedy", 0)
		_, other := begin("modest", 0)
		c.want(errors.Join(repeated, other), nil)
	})
}

func TestPauseUnderALease(t *testing.T) {
	both(t, func(c cluster, at func(string) *conch.Mutex) {
		lease := conch.WithLease(time.Hour)
		h, next := c.lock(at("d"), lease, conch.Once("first")), make(chan error, 1)
		waiter := at("c")
		go func() { _, err := waiter.Lock(c.t.Context(), lease, conch.Once("second")); next <- err }()
		_, err := c.Client("b").StorePause(c.soon(), "x", conch.Pausing{}, operator)
		c.want(err, nil)
		_, err = c.Client("b").EndAnyHold(c.soon(), "x", operator)
		c.want(err, nil)
		// A closed reservation still takes a pause and a result.
		_, err = c.Client("b").PauseJob(c.soon(), "x", h.Token(), 0, operator)
		c.want(errors.Join(err, h.Complete(c.soon()), h.Unlock()), nil)
		c.want(<-next, conch.ErrPaused)
		c.tries(at("a"), nil) // The start that was skipped has reserved nothing.
	})
}

func TestResumeDoesNotWaitForAReservation(t *testing.T) {
	run(t, func(c cluster) {
		h := c.lock(c.at("d"), conch.WithLease(time.Hour))
		_, err := c.Peer("a").StorePause(c.soon(), "x", conch.Pausing{}, operator)
		c.want(err, nil)
		c.Cut("b")
		time.AfterFunc(ttl, func() { c.Heal() })
		for _, want := range []bool{true, false} {
			if paused, err := c.Peer("b").ResumeJob(c.within(time.Minute), "x", 0, operator); paused != want || err != nil {
				c.t.Errorf("ResumeJob returns %t, %v; want %t", paused, err, want)
			}
		}
		c.tries(c.at("b"), conch.ErrTaken)
		c.want(h.Unlock(), nil)
		c.tries(c.at("b"), nil, conch.Once("key"))
	})
}

func TestResumeDoesNotWaitForAStep(t *testing.T) {
	run(t, func(c cluster) {
		c.want(c.at("a").Reservation("build").Acquire(c.soon(), time.Hour), nil)
		_, err := c.Peer("a").StorePause(c.soon(), "x", conch.Pausing{}, operator)
		c.want(err, nil)
		step := c.lock(c.at("a"), conch.WithOwner("build"))
		if paused, err := c.Peer("b").ResumeJob(c.within(time.Minute), "x", 0, operator); !paused || err != nil {
			c.t.Errorf("ResumeJob returns %t, %v", paused, err)
		}
		c.want(step.Unlock(), nil)
		c.tries(c.at("b"), conch.ErrTaken)
	})
}
