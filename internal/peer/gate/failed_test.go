package gate_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/view"
)

// failBegin leaves a Begin that has failed on the disk of a alone, and a down.
func (c cluster) failBegin() { c.failBeginAt("a", build.Owner) }

func (c cluster) failBeginAt(peer, owner string) {
	c.want(env.Open(c.Peer(peer)).AllowReservations(c.soon(), "x", 0, false), nil)
	pass(3 * ttl)
	v, err := env.Open(c.Peer(peer)).Acquire(c.soon(), "x", beginAs(owner))
	c.want(err, nil)
	c.Cut(peer)
	begin := change(reservation.Begin)
	begin.Owner = owner
	c.want(v.(locker.Visit).Reserve(c.within(time.Second), begin), context.DeadlineExceeded)
	c.Crash(peer)
	c.Heal()
	pass(3 * ttl)
}

func TestFailedBeginIsNotRenewedInAPlainHold(t *testing.T) {
	run(t, func(c cluster) {
		c.failBegin()
		h := c.lock(c.Client("b,c").Mutex("x"))
		c.Restart("a")
		pass(3 * ttl)
		c.Crash("b") // The hold moves to c, which reads the memo anew.
		pass(3 * ttl)
		c.want(c.at("c").Reservation("build").Acquire(c.soon(), time.Hour), context.DeadlineExceeded)
		c.want(h.Unlock(), nil)
	})
}

func TestFailedBeginIsNotRenewedInAnotherOwnersStep(t *testing.T) {
	run(t, func(c cluster) {
		c.failBeginAt("a", "one")
		c.failBeginAt("b", "two")
		c.Restart("a")
		pass(3 * ttl)
		step := c.lock(c.Client("a,c").Mutex("x"), conch.WithOwner("one"))
		c.Restart("b")
		pass(3 * ttl)
		c.Crash("a") // The step moves to c, which finds the reservation of two.
		pass(3 * ttl)
		two := c.at("c").Reservation("two")
		c.want(two.Acquire(c.soon(), time.Hour), context.DeadlineExceeded)
		c.want(two.Renew(c.soon(), time.Hour), context.DeadlineExceeded)
		c.want(step.Unlock(), nil)
		c.want(two.Acquire(c.soon(), time.Hour), nil)
	})
}

func TestFailedBeginShieldsNoPlainHold(t *testing.T) {
	run(t, func(c cluster) {
		c.failBegin()
		h := c.lock(c.at("b"))
		c.Restart("a")
		pass(3 * ttl)
		_, err := c.Peer("c").EndAnyHold(c.soon(), "x", operator)
		c.want(err, nil)
		c.want(h.Unlock(), conch.ErrLost)
	})
}

func TestReleaseOutranksAFailedBegin(t *testing.T) {
	run(t, func(c cluster) {
		c.failBegin()
		c.releases(c.at("b").Reservation("build"), false)
		c.Restart("a")
		pass(3 * ttl)
		c.tries(c.at("a"), nil)
	})
}

func TestForceFindsAStepThatBeginsMeanwhile(t *testing.T) {
	run(t, func(c cluster) {
		c.want(c.at("a").Reservation("build").Acquire(c.soon(), time.Hour), nil)
		v := c.visit(reservation.ToVisit)
		step := c.rival(c.at("b"), conch.WithOwner("build"))
		time.AfterFunc(time.Second, func() { _ = v.Release() })
		_, err := c.Peer("c").EndAnyHold(c.soon(), "x", operator)
		c.want(err, nil)
		c.want(c.enters(step, ttl).Unlock(), conch.ErrLost)
	})
}

func TestForceOutlastsAStepThatEndsMeanwhile(t *testing.T) {
	run(t, func(c cluster) {
		r := c.at("a").Reservation("build")
		c.want(r.Acquire(c.soon(), time.Hour), nil)
		step := c.lock(c.at("b"), conch.WithOwner("build"))
		// While somebody watches, a view lags behind the other peers.
		go func() { _ = c.Peer("c").Watch(c.t.Context(), "x", func(view.View) error { return nil }) }()
		pass(time.Second)
		c.want(step.Unlock(), nil)
		_, err := c.Peer("c").EndAnyHold(c.soon(), "x", operator)
		c.want(err, nil)
		c.want(r.Renew(c.soon(), time.Hour), conch.ErrNotReserved)
	})
}

func TestMovedStepStaysAStep(t *testing.T) {
	run(t, func(c cluster) {
		r := c.at("a").Reservation("build")
		c.want(r.Acquire(c.soon(), time.Hour), nil)
		step := c.lock(c.Client("b,c").Mutex("x"), conch.WithOwner("build"))
		pass(ttl)
		c.Crash("b")
		pass(3 * ttl)
		c.want(step.Downgrade(), conch.ErrNotShared)
		c.want(errors.Join(r.Renew(c.soon(), time.Hour), step.Unlock()), nil)
	})
}

func TestRepeatedAcquireFindsAStepAfterAnOutage(t *testing.T) {
	run(t, func(c cluster) {
		r := c.at("a").Reservation("build")
		c.want(r.Acquire(c.soon(), time.Hour), nil)
		step := c.lock(c.at("b"), conch.WithOwner("build"))
		c.Cut("a")
		time.AfterFunc(3*ttl, func() { c.Heal("a") })
		c.want(errors.Join(r.Acquire(c.within(time.Minute), time.Hour), step.Unlock()), nil)
	})
}

func TestLockAllDropsNoLease(t *testing.T) {
	run(t, func(c cluster) {
		if _, err := conch.LockAll(c.soon(), c.at("a"), c.at("a").With(conch.WithLease(time.Hour))); err == nil {
			c.t.Error("the caller has got a short lease")
		}
	})
}
