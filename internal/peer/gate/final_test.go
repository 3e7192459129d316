package gate_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/holdkind"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

var finalRemoval = reservation.Change{Action: reservation.Remove, Selector: build, Final: true}

const oneWay = 20 * time.Millisecond

// roundTrips returns how many round trips between the peers f takes.
func (c cluster) roundTrips(f func()) int {
	env.Open(c.Cluster).Delay(oneWay, oneWay)
	began := time.Now()
	f()
	return int(time.Since(began).Round(2*oneWay) / (2 * oneWay))
}

func TestLongLeaseTakesTwoWrites(t *testing.T) {
	both(t, func(c cluster, at func(string) *conch.Mutex) {
		m, lease := at("a"), conch.WithLease(time.Hour)
		first := c.lock(m, lease)
		c.want(first.Unlock(), nil)
		// Each entry and each write takes the next number, and a long lease enters twice.
		if writes := c.lock(m, lease).Token() - first.Token() - 2; writes != 2 {
			c.t.Errorf("a lock and an unlock took %d writes", writes)
		}
	})
}

func TestFinalRemovalInAStepClosesFirst(t *testing.T) {
	run(t, func(c cluster) {
		c.want(c.at("a").Reservation("build").Acquire(c.soon(), time.Hour), nil)
		step := c.visit(reservation.ToStep)
		if trips := c.roundTrips(func() { c.want(step.Reserve(c.soon(), finalRemoval), nil) }); trips != 2 {
			t.Errorf("the removal took %d round trips", trips)
		}
	})
}

func TestFinalRemovalFreesNoOtherOwnersLock(t *testing.T) {
	run(t, func(c cluster) {
		c.want(c.at("a").Reservation("build").Acquire(c.soon(), time.Hour), nil)
		v, foreign := c.visit(reservation.ToVisit), finalRemoval
		foreign.Owner = "another"
		c.want(v.Reserve(c.soon(), foreign), nil)
		c.want(v.Release(), nil)
		c.tries(c.at("b"), conch.ErrTaken)
	})
}

// Only a stores the failed release, so the owner may go on once a is gone. Its name makes no difference.
func TestFailedReleaseOfADetachedLockLetsNobodyIn(t *testing.T) {
	both(t, func(c cluster, at func(string) *conch.Mutex) {
		const owner = reservation.LeasePrefix + "build"
		c.want(at("a").Reservation(owner).Acquire(c.soon(), time.Hour), nil)
		pass(time.Second)
		c.setFull(true, "b", "c")
		c.want(c.Peer("a").SetNote(c.soon(), "other", 0, []byte("note"), operator), conch.ErrNotesFull)
		_, err := at("a").Reservation(owner).Release(c.soon())
		c.want(err, conch.ErrNotesFull)
		pass(3 * ttl)
		c.tries(at("a"), conch.ErrNotAcquired)
		pass(3 * ttl)
		c.Crash("a")
		c.setFull(false, "b", "c")
		pass(3 * ttl)
		c.want(at("b").Reservation(owner).Renew(c.soon(), time.Hour), nil)
	})
}

// No voter refuses this release, so nothing would undo a removal at a.
func TestUnconfirmedReleaseOfADetachedLockLetsNobodyIn(t *testing.T) {
	run(t, func(c cluster) {
		const owner = reservation.LeasePrefix + "build"
		c.want(c.at("a").Reservation(owner).Acquire(c.soon(), time.Hour), nil)
		c.Cut("a")
		_, err := c.at("a").Reservation(owner).Release(c.within(time.Second))
		c.want(err, context.DeadlineExceeded)
		c.tries(c.at("a"), conch.ErrNotAcquired)
		pass(3 * ttl)
		c.want(c.at("b").Reservation(owner).Renew(c.soon(), time.Hour), nil)
	})
}

// The disks fill before Unlock, and store the removal later, while a rival keeps relay's token in use.
func TestRefusedUnlockKeepsTheEndOfTheLease(t *testing.T) {
	t.Parallel()
	const (
		length = 2 * time.Minute
		// retries is a second each for the disk and the expiry, and a quarter each for the timers and the rival.
		retries = 2500 * time.Millisecond
	)
	for _, full := range [][]string{{"a", "b", "c"}, {"b", "c"}} {
		for _, peer := range []string{"a", "b", "d"} {
			// The seconds cover each phase of the questions that a rival's peer asks the voters.
			for _, seconds := range longtest.Pick([]int{100, 129}, []int{100, 118, 128, 129, 130, 131}, []int{60, 100, 116, 118, 120, 128, 129, 130, 131}) {
				outage := time.Duration(seconds) * time.Second
				t.Run(fmt.Sprintf("%s full for %s, rival at %s", full, outage, peer), func(t *testing.T) {
					run(t, func(c cluster) {
						holder := c.Client("a")
						h := c.lock(holder.Mutex("x"), conch.WithLease(length), conch.WithWarnings(func(string) {}))
						rival := c.rival(c.at(peer))
						c.setFull(true, full...)
						began := time.Now()
						c.want(h.Unlock(), nil)
						c.want(holder.Close(), nil)
						c.waits(rival, outage-time.Since(began))
						c.setFull(false, full...)
						c.enters(rival, max(length-outage, 0)+retries)
					})
				})
			}
		}
	}
}

// Only a can store the removal and save its timers. Nobody waits, so nobody writes the reservation back.
func TestRefusedUnlockOutlastsRestarts(t *testing.T) {
	run(t, func(c cluster) {
		const length = 2 * time.Minute
		holder := c.Client("a")
		h := c.lock(holder.Mutex("x"), conch.WithLease(length), conch.WithWarnings(func(string) {}))
		began := time.Now()
		pass(5 * time.Second)
		c.setFull(true, "b", "c")
		c.want(errors.Join(h.Unlock(), holder.Close()), nil)
		pass(45 * time.Second)
		if c.Peer("a").Status().Reservations != 1 {
			t.Error("a has not got the reservation back")
		}
		c.Restart("a")
		c.Cut("a")
		for _, peer := range []string{"b", "c"} {
			c.Crash(peer)
			c.Stop(peer)
			c.setFull(false, peer)
			c.Restart(peer)
		}
		rival := c.rival(c.at("b"))
		c.waits(rival, 4*ttl)
		c.Heal()
		c.enters(rival, length+2*time.Second-time.Since(began))
	})
}

// Only a stores the removal, and nobody refuses it. The others crash, so only a knows when the lease ends.
func TestUnconfirmedUnlockOutlastsRestarts(t *testing.T) {
	t.Parallel()
	for _, peer := range []string{"b", "d"} {
		runAlone(t, func(c cluster) {
			const length = 2 * time.Minute
			holder := c.Client("a")
			h := c.lock(holder.Mutex("x"), conch.WithLease(length), conch.WithWarnings(func(string) {}))
			began := time.Now()
			c.Cut("a")
			c.want(errors.Join(h.Unlock(), holder.Close()), nil)
			pass(time.Minute - time.Since(began))
			c.Crash("b")
			c.Crash("c")
			for _, voter := range []string{"a", "b", "c"} {
				c.Restart(voter)
			}
			rival := c.rival(c.at(peer))
			c.waits(rival, 4*ttl)
			c.Heal()
			c.enters(rival, length+2*time.Second-time.Since(began))
		})
	}
}

// Each voter stores the removal, and restarts before the rival's peer has written the reservation back.
func TestLateRemovalOutlastsRestarts(t *testing.T) {
	t.Parallel()
	for _, gap := range []time.Duration{2 * time.Second, 7 * time.Second} {
		runAlone(t, func(c cluster) {
			const length = 2 * time.Minute
			holder := c.Client("d")
			h := c.lock(holder.Mutex("x"), conch.WithLease(length), conch.WithWarnings(func(string) {}))
			began := time.Now()
			rival := c.rival(c.at("d"))
			c.setFull(true, "a", "b", "c")
			c.want(errors.Join(h.Unlock(), holder.Close()), nil)
			pass(time.Minute - time.Since(began))
			for _, peer := range []string{"a", "b", "c"} {
				c.setFull(false, peer)
				pass(1200 * time.Millisecond)
				c.Restart(peer)
				pass(gap)
			}
			c.enters(rival, length+2*time.Second-time.Since(began))
		})
	}
}

// A visit by c would wait behind the reader, and keep other readers out. The note keeps the memo from
// being erased, so the timer at c runs to its end.
func TestLateRemovalFailsNoTry(t *testing.T) {
	run(t, func(c cluster) {
		h := c.lock(c.at("a"), conch.WithLease(time.Minute))
		c.want(h.SetNote(c.soon(), []byte("note")), nil)
		pass(time.Second)
		c.setFull(true, "c")
		c.want(h.Unlock(), nil)
		c.lock(c.Peer("a").RWMutex("x").RLocker())
		pass(time.Second / 10)
		c.setFull(false, "c")
		for range 70 {
			pass(time.Second)
			c.tries(c.Peer("b").RWMutex("x").RLocker(), nil)
		}
	})
}

// The removal is only on the disk of a, which lets the next caller in.
func TestUnconfirmedFinalRemovalIsLogged(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		log := make(reservationLog, 100)
		c := cluster{holdkind.Step.Cluster(t, 3, func(cfg *conch.Config) {
			cfg.Logger = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))
		}), t}
		log.want(t, "lock=first")
		c.want(c.at("a").Reservation("build").Acquire(c.soon(), time.Hour), nil)
		v := c.visit(reservation.ToVisit)
		c.Cut("a")
		c.want(v.Reserve(c.within(time.Second), finalRemoval), context.DeadlineExceeded)
		c.want(v.Release(), nil)
		c.tries(c.at("a"), nil)
		log.want(t, "is not confirmed")
	})
}
