package gate_test

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/sys/env"
)

func TestPipeline(t *testing.T) {
	both(t, func(c cluster, at func(string) *conch.Mutex) {
		c.want(at("d").Reservation("build-17").TryAcquire(c.t.Context(), time.Hour), nil)
		c.want(at("a").Reservation("build-17\r\n").TryAcquire(c.t.Context(), time.Hour), nil)
		c.want(at("b").Reservation("build-18").TryAcquire(c.t.Context(), time.Hour), conch.ErrTaken)
		c.want(at("b").Reservation("build-18").Renew(c.soon(), time.Hour), conch.ErrNotReserved)
		c.releases(at("b").Reservation("build-18"), false)
		c.tries(at("c"), conch.ErrNotReserved, conch.WithOwner("build-18"))
		var last conch.Token
		for _, peer := range []string{"a", "b", "d"} {
			step := c.lock(at(peer), conch.WithOwner("build-17"))
			if step.Token() <= last {
				c.t.Errorf("token %d follows %d", step.Token(), last)
			}
			last = step.Token()
			c.want(step.SetNote(c.soon(), []byte(peer)), nil)
			c.tries(at("c"), conch.ErrTaken, conch.WithOwner("build-17"))
			c.want(step.Unlock(), nil)
			c.tries(at(peer), conch.ErrTaken)
		}
		c.releases(at("c").Reservation("build-17"), true)
		c.releases(at("c").Reservation("build-17"), false)
		c.tries(at("a"), nil)
	})
}

func TestFirstUseAtThreeMachines(t *testing.T) {
	both(t, func(c cluster, at func(string) *conch.Mutex) {
		results := make(chan error)
		for _, peer := range []string{"a", "b", "d"} {
			r := at(peer).Reservation(peer)
			go func() { results <- r.TryAcquire(c.t.Context(), time.Hour) }()
		}
		owners := 0
		for range 3 {
			if err := <-results; err == nil {
				owners++
			} else if !errors.Is(err, conch.ErrTaken) {
				c.t.Error(err)
			}
		}
		if owners != 1 {
			c.t.Errorf("%d owners", owners)
		}
	})
}

func TestReservationExpires(t *testing.T) {
	run(t, func(c cluster) {
		r := c.at("d").Reservation("build")
		c.want(r.Acquire(c.soon(), 20*time.Second), nil)
		rival := c.rival(c.at("a"))
		c.waits(rival, 15*time.Second)
		c.want(r.Renew(c.soon(), 30*time.Second), nil)
		c.waits(rival, 30*time.Second)
		c.enters(rival, time.Second)
		// The owner does not wait behind the next holder.
		c.want(r.Renew(c.soon(), time.Hour), conch.ErrNotReserved)
		c.tries(c.at("b"), conch.ErrNotReserved, conch.WithOwner("build"))
		c.releases(r, false)
	})
}

func TestStepOutlastsTheTime(t *testing.T) {
	run(t, func(c cluster) {
		c.want(c.at("a").Reservation("build").Acquire(c.soon(), 5*time.Second), nil)
		step := c.lock(c.at("a"), conch.WithOwner("build"))
		pass(20 * time.Second)
		c.want(step.Unlock(), nil)
		c.tries(c.at("a"), conch.ErrNotReserved, conch.WithOwner("build"))
	})
}

func TestCallsInsideAStep(t *testing.T) {
	both(t, func(c cluster, at func(string) *conch.Mutex) {
		r := at("b").Reservation("build")
		c.want(r.Acquire(c.soon(), 5*time.Second), nil)
		step, rival := c.lock(at("d"), conch.WithOwner("build")), c.rival(at("c"))
		c.want(r.Acquire(c.soon(), time.Minute), nil)
		c.want(r.Renew(c.soon(), time.Second), nil) // It may be a late copy, so it shortens nothing.
		c.want(at("a").Reservation("other").Renew(c.soon(), time.Hour), conch.ErrNotReserved)
		c.want(step.Unlock(), nil)
		c.waits(rival, 20*time.Second)

		step = c.lock(at("a"), conch.WithOwner("build"))
		c.releases(r, true)
		c.waits(rival, ttl)
		c.want(step.Unlock(), nil)
		c.enters(rival, time.Second)
	})
}

func TestWaitersKeepTheirOrder(t *testing.T) {
	run(t, func(c cluster) {
		r := c.at("a").Reservation("build")
		c.want(r.Acquire(c.soon(), time.Hour), nil)
		lease := conch.WithLease(time.Minute)
		rivals := []<-chan *conch.Hold{c.rival(c.at("d"), lease), c.rival(c.at("c")), c.rival(c.at("b"), lease)}
		c.want(r.Acquire(c.within(time.Second), time.Hour), nil)
		c.want(r.TryAcquire(c.t.Context(), time.Hour), nil)
		c.releases(r, true)
		for _, rival := range append(rivals, c.rival(c.at("a"), lease)) {
			c.want(c.enters(rival, time.Second).Unlock(), nil)
		}
	})
}

func TestReadersWait(t *testing.T) {
	run(t, func(c cluster) {
		r := c.at("a").Reservation("build")
		c.want(r.Acquire(c.soon(), time.Hour), nil)
		step := c.lock(c.at("a"), conch.WithOwner("build"))
		c.want(step.Downgrade(), conch.ErrNotShared)
		entered := make(chan *conch.Hold, 8)
		for _, p := range slices.Repeat(c.Peers(), 2) { // They are admitted together when the step ends.
			go func() {
				if h, err := p.RWMutex("x").RLock(c.t.Context()); err == nil {
					entered <- h
				}
			}()
		}
		pass(time.Second)
		c.want(step.Unlock(), nil)
		c.waits(entered, ttl)
		c.releases(r, true)
		for range cap(entered) {
			c.enters(entered, time.Second)
		}
	})
}

func TestRestartsEndNoReservation(t *testing.T) {
	run(t, func(c cluster) {
		c.want(c.at("a").Reservation("reboot").Acquire(c.soon(), time.Minute), nil)
		for _, p := range c.Peers() {
			c.Crash(p.Name())
		}
		for _, p := range c.Peers() {
			c.Restart(p.Name())
		}
		rival := c.rival(c.at("b"))
		c.waits(rival, time.Minute-time.Second)
		c.enters(rival, ttl)
	})
}

// A voter that has missed a renewal still has a timer for the earlier nonce.
func TestStaleTimerRemovesNothing(t *testing.T) {
	run(t, func(c cluster) {
		r := c.at("a").Reservation("build")
		c.want(r.Acquire(c.soon(), 30*time.Second), nil)
		pass(time.Second)
		c.Cut("c")
		pass(2 * ttl)
		c.want(c.at("d").Reservation("build").Renew(c.soon(), time.Hour), nil)
		c.Crash("d") // Its link to c would deliver the renewal later.
		pass(time.Minute)
		c.Heal("c")
		pass(4 * ttl)
		c.tries(c.at("c"), conch.ErrTaken)
		c.want(r.Renew(c.soon(), time.Hour), nil)
	})
}

func TestForceEndsStepAndReservation(t *testing.T) {
	both(t, func(c cluster, at func(string) *conch.Mutex) {
		r := at("a").Reservation("build")
		c.want(r.Acquire(c.soon(), time.Hour), nil)
		step, rival := c.lock(at("d"), conch.WithOwner("build")), c.rival(at("c"))
		_, err := c.Client("b").ForceUnlock(c.soon(), "x", conch.Force{Token: 1, Now: true}, operator)
		c.want(err, conch.ErrOtherToken)
		_, err = c.Client("b").EndAnyHold(c.soon(), "x", operator)
		c.want(err, nil)
		pass(time.Second)
		c.want(step.Unlock(), conch.ErrLost)
		c.want(r.Renew(c.soon(), time.Hour), conch.ErrNotReserved)
		c.want(r.TryAcquire(c.t.Context(), time.Hour), conch.ErrTaken)
		c.tries(at("a"), conch.ErrNotReserved, conch.WithOwner("build"))
		c.waits(rival, 4*ttl)
		_, err = c.Client("b").ForceUnlock(c.soon(), "x", conch.Force{Now: true}, operator)
		c.want(err, nil)
		c.enters(rival, time.Second)
	})
}

func TestBackupsAndPruneLeaveReservationsAlone(t *testing.T) {
	run(t, func(c cluster) {
		a, r := c.Peer("a"), c.at("a").Reservation("build")
		c.want(r.Acquire(c.soon(), time.Hour), nil)
		c.want(a.Mutex("bare").Reservation("build").Acquire(c.soon(), time.Hour), nil)
		step := c.lock(c.at("a"), conch.WithOwner("build"))
		c.want(errors.Join(step.SetNote(c.soon(), []byte("note")), step.Unlock()), nil)
		var backup bytes.Buffer
		if n, err := a.Backup(c.soon(), &backup, operator); n != 1 || err != nil {
			c.t.Fatalf("the backup has %d locks, want 1: %v", n, err)
		}
		if p, err := a.Prune(c.soon(), conch.Pruning{Notes: true}, operator); p.Busy != 1 || p.Removed != 0 || err != nil {
			c.t.Fatalf("pruned %+v, %v", p, err)
		}
		c.releases(r, true)
		c.want(a.SetNote(c.soon(), "x", 0, nil, operator), nil)
		if got, err := a.Restore(c.within(time.Minute), &backup, operator); got.Changed != 1 || err != nil {
			c.t.Fatalf("restored %+v, %v", got, err)
		}
		c.tries(c.at("b"), nil)
	})
}

func TestBadInputStoresNothing(t *testing.T) {
	both(t, func(c cluster, at func(string) *conch.Mutex) {
		m := at("a")
		for _, length := range []time.Duration{-time.Hour, 0, 4*ttl - 1, 721 * time.Hour} {
			c.tries(m, conch.ErrLeaseLength, conch.WithLease(length))
		}
		c.want(m.Reservation("build").Acquire(c.soon(), time.Second-1), conch.ErrLeaseLength)
		for _, owner := range []string{"", " \n", "a\x00b", strings.Repeat("x", 201)} {
			if err := m.Reservation(owner).Acquire(c.soon(), time.Hour); err == nil || !strings.Contains(err.Error(), "the owner") {
				c.t.Errorf("owner %q: %v", owner, err)
			}
		}
		c.tries(m, conch.ErrNotReserved, conch.WithOwner("build"))
		c.releases(m.Reservation("build"), false)
		if p := c.Peer("a"); env.Open(p).Node.Agreement.Reserves() || p.Status().Store.Used > 0 {
			c.t.Error("the cluster has stored something")
		}
	})
}

func TestListedClusterRefuses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := cluster{conchtest.New(t, 3), t}
		for _, m := range []*conch.Mutex{c.at("a"), c.Client("a").Mutex("x")} {
			c.tries(m, conch.ErrReservationsUnsupported, conch.WithLease(time.Hour))
			c.want(m.Reservation("build").Acquire(c.soon(), time.Hour), conch.ErrReservationsUnsupported)
			c.tries(m, conch.ErrNotReserved, conch.WithOwner("build"))
		}
	})
}
