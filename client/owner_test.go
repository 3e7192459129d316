package client_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client/internal/line"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// rivals makes n owners ask for a lock at once. The function that it returns cancels them, and checks
// that they were all still waiting.
func rivals(t *testing.T, lock *conch.Mutex, n int) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var all sync.WaitGroup
	errs := make([]error, n)
	for i := range n {
		all.Go(func() { errs[i] = lock.Reservation(fmt.Sprint("rival", i)).Acquire(ctx, time.Hour) })
	}
	synctest.Wait()
	return func() {
		t.Helper()
		cancel()
		all.Wait()
		for i, err := range errs {
			if err := failsWith(context.Canceled, err); err != nil {
				t.Fatalf("rival %d: %v", i, err)
			}
		}
	}
}

// The owners that wait for a detached lock leave room for other locks, and for the owner that has it.
func TestCrowdOfOwners(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.NewInvited(t, 3)
		check(cluster.Peer("b").Mutex("busy").Reservation("owner").Acquire(t.Context(), time.Hour))
		c := cluster.Client("a")
		defer rivals(t, c.Mutex("busy"), longtest.Pick(tooMany, 3000, 20000))()

		othersWork(t, c)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second/2)
		defer cancel()
		check(c.Mutex("busy").Reservation("owner").Acquire(ctx, time.Hour))
	})
}

// Until the voters have agreed to allow reservations, each owner and each long lease waits for that at
// the peer. A connection has room for only 4,096 such calls.
func TestCrowdBeforeFirstReservation(t *testing.T) {
	longtest.Skip(t)
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.NewInvited(t, 3)
		c := cluster.Client("a")
		check(c.Mutex("first").Do(t.Context(), nothing))
		env.Open(cluster).Delay(time.Second/10, time.Second/10)

		defer rivals(t, c.Mutex("busy"), 4200)()
		check(c.Mutex("free").Do(t.Context(), nothing))
	})
}

// A caller leaves the line when another caller has got the lock for the same owner.
func TestOwnerGetsLockWhileInLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.NewInvited(t, 3)
		first := cluster.Peer("b").Mutex("busy").Reservation("first")
		check(first.Acquire(t.Context(), time.Hour))
		busy := cluster.Client("a").Mutex("busy")
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		acquire := func(int) error { return busy.Reservation("next").Acquire(ctx, time.Hour) }

		atPeer := callers(1, acquire)
		<-time.After(time.Second)
		defer rivals(t, busy, line.Crowd+10)()
		inLine := callers(3, acquire)
		<-time.After(2 * time.Second)

		must(first.Release(ctx))
		check(atPeer())
		if err := inLine(); err != nil {
			t.Error(err)
		}
	})
}

// Without a majority, a peer cannot deny that a caller is the owner. The callers stay in line even so.
func TestCrowdOfOwnersInOutage(t *testing.T) {
	longtest.Skip(t)
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.NewInvited(t, 3)
		c := cluster.Client("a")
		owner := c.Mutex("busy").Reservation("owner")
		check(owner.Acquire(t.Context(), time.Hour))
		defer rivals(t, c.Mutex("busy"), tooMany)()

		cluster.Crash("b")
		cluster.Crash("c")
		<-time.After(10 * time.Second)
		cluster.Restart("b")
		cluster.Restart("c")

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		check(owner.Acquire(ctx, time.Hour))
		othersWork(t, c)
	})
}
