package gate_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// leases takes n locks with long leases at a peer, and returns a function that counts the lost ones.
func (c cluster) leases(peer string, n int, length time.Duration) (lost func() int) {
	c.t.Helper()
	holds := make([]*conch.Hold, n)
	var all sync.WaitGroup
	for i := range holds {
		all.Go(func() {
			holds[i], _ = c.Peer(peer).Mutex(fmt.Sprint("lease ", i)).Lock(c.within(time.Minute), conch.WithLease(length))
		})
	}
	all.Wait()
	return func() (count int) {
		for _, h := range holds {
			if h == nil || h.Context().Err() != nil {
				count++
			}
		}
		return count
	}
}

func taken(i int) string { return fmt.Sprint("taken ", i) }

// reserve detaches the first n locks that taken names.
func (c cluster) reserve(n int) {
	for i := range n {
		c.want(c.Peer("b").Mutex(taken(i)).Reservation("build").Acquire(c.soon(), time.Hour), nil)
	}
}

// standby makes n callers at a peer wait for detached locks.
func (c cluster) standby(peer string, n int) {
	c.reserve(n)
	for i := range n {
		go func() { _, _ = c.Peer(peer).Mutex(taken(i)).Lock(c.t.Context()) }()
	}
	pass(time.Second)
}

// The voters are 200 ms apart, and a program holds 1,500 leases. A job must still be able to start.
func TestManyLeasesKeepNoJobOut(t *testing.T) {
	longtest.Skip(t)
	run(t, func(c cluster) {
		lost := c.leases("a", 1500, 20*time.Second)
		env.Open(c.Cluster).Delay(100*time.Millisecond, 100*time.Millisecond)
		pass(10 * time.Second)
		c.want(c.lock(c.at("a"), conch.WithLease(time.Minute)).Unlock(), nil)
		c.tries(c.at("a"), nil, conch.WithLease(time.Minute))
		if n := lost(); n > 0 {
			t.Fatalf("%d leases are lost", n)
		}
	})
}

// The round trip to a majority grows to 400 ms, as when the near voter restarts. The TTL allows 625 ms.
func TestManyLeasesSurviveALongerRoundTrip(t *testing.T) {
	longtest.Skip(t)
	run(t, func(c cluster) {
		lost := c.leases("a", 3500, 20*time.Second)
		env.Open(c.Cluster).Delay(200*time.Millisecond, 200*time.Millisecond)
		pass(30 * time.Second)
		if n := lost(); n > 0 {
			t.Fatalf("%d leases are lost", n)
		}
	})
}

// A voter is cut off while a lock is released. Its waiter must not sleep for minutes because others wait, too.
func TestWaiterAmongManyLearnsOfAMissedRelease(t *testing.T) {
	longtest.Skip(t)
	run(t, func(c cluster) {
		r := c.at("b").Reservation("build")
		c.want(r.Acquire(c.soon(), time.Hour), nil)
		c.standby("a", 2000)
		rival := c.rival(c.at("a"))
		c.Cut("a")
		c.releases(r, true)
		pass(2 * ttl)
		c.Heal()
		c.enters(rival, 3*ttl)
	})
}

// messages counts what the peers receive.
type messages struct{ atomic.Int64 }

func (*messages) Joined(*conch.Peer) {}

func (m *messages) Observe(e conch.Event) {
	if e.Kind == conch.Received {
		m.Add(1)
	}
}

// rateOfWaiters returns how many messages a second the cluster has, while callers at a peer wait for so
// many detached locks.
func rateOfWaiters(t *testing.T, peer string, waiters int) (rate int64) {
	synctest.Test(t, func(t *testing.T) {
		seen := new(messages)
		c := cluster{conchtest.NewInvited(t, 4, func(cfg *conch.Config) { cfg.NoVote, cfg.Observer = cfg.Name == "d", seen }), t}
		c.standby(peer, waiters)
		pass(ttl)

		const seconds = 12
		seen.Store(0)
		pass(seconds * time.Second)
		rate = seen.Load() / seconds
	})
	return rate
}

// Both crowds are so large that a lock's token does not stay at the peer from one poll to the next. Polls
// of a smaller crowd would need no messages.
func TestWaitersShareOneBudget(t *testing.T) {
	t.Parallel()
	longtest.Skip(t)
	for _, peer := range []string{"a", "d"} {
		some, many := rateOfWaiters(t, peer, 500), rateOfWaiters(t, peer, 1500)
		if many > some*3/2 {
			t.Errorf("at %s, 500 waiters cost %d messages a second, and 1,500 cost %d", peer, some, many)
		}
	}
}

// The budget delays polls, but no waiter at a voter that stores the release.
func TestWaiterAmongManyEntersAtOnce(t *testing.T) {
	longtest.Skip(t)
	run(t, func(c cluster) {
		r := c.at("b").Reservation("build")
		c.want(r.Acquire(c.soon(), time.Hour), nil)
		c.standby("a", 300)
		rival := c.rival(c.at("a"))
		c.releases(r, true)
		c.enters(rival, ttl/20)
	})
}

// The owner's first question to the voters fails, and it must not wait for the budget to ask again.
func TestRepeatedAcquireAmongManyWaiters(t *testing.T) {
	longtest.Skip(t)
	run(t, func(c cluster) {
		const waiters = 400
		r := c.at("a").Reservation("build")
		c.want(r.Acquire(c.soon(), time.Hour), nil)
		c.reserve(waiters)
		for i := range waiters {
			go func() { _ = c.Peer("a").Mutex(taken(i)).Reservation("standby").Acquire(c.t.Context(), time.Hour) }()
		}
		c.rival(c.at("b"))

		c.Cut("a")
		healed := time.AfterFunc(ttl/10, func() { c.Heal() })
		defer healed.Stop()
		c.want(r.Acquire(c.within(ttl), time.Hour), nil)
	})
}

func TestPauseEndsWhenTheOtherWaitersLeave(t *testing.T) {
	longtest.Skip(t)
	run(t, func(c cluster) {
		const waiters = 1000
		r := c.at("b").Reservation("build")
		c.want(r.Acquire(c.soon(), time.Hour), nil)
		c.reserve(waiters)
		waiting, leave := context.WithCancel(c.t.Context())
		for i := range waiters {
			go func() { _, _ = c.Peer("d").Mutex(taken(i)).Lock(waiting) }()
		}
		pass(time.Second)
		rival := c.rival(c.at("d"))

		leave()
		c.releases(r, true)
		c.enters(rival, 3*time.Second/2)
	})
}
