package gate_test

import (
	"fmt"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/peer/gate"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// reserveMany reserves n locks until the same time.
func (c cluster) reserveMany(peer string, n int, end time.Time) (locks []*conch.Mutex) {
	c.want(c.lock(c.at(peer), conch.WithLease(time.Hour)).Unlock(), nil) // Setting the mark takes time.
	for i := range n {
		locks = append(locks, c.Peer(peer).Mutex(fmt.Sprint("item-", i)))
		c.want(locks[i].Reservation("batch").Acquire(c.soon(), time.Until(end)), nil)
	}
	return locks
}

func (c cluster) noneIsReserved() {
	c.t.Helper()
	v, err := c.Peer("a").Look(c.soon(), "")
	if c.want(err, nil); len(v.Locks) > 0 {
		c.t.Fatalf("%d locks are still in use", len(v.Locks))
	}
}

// Without a majority, no removal ends, so all that have begun can be counted.
func TestRemovalsAreBounded(t *testing.T) {
	longtest.Skip(t)
	runAlone(t, func(c cluster) {
		const most = 3 * (gate.MaxRemoving + gate.MaxBehind)
		end := time.Now().Add(time.Minute)
		c.reserveMany("d", most, end)
		c.Stop("b")
		c.Stop("c")
		before := runtime.NumGoroutine()
		pass(time.Until(end) + 3*ttl)
		if more := runtime.NumGoroutine() - before; more >= most {
			t.Errorf("%d removals take %d goroutines", most, more)
		}
		c.Restart("b")
		pass(3 * ttl)
		c.noneIsReserved()
	})
}

func TestStepsHoldUpNoOtherRemoval(t *testing.T) {
	longtest.Skip(t)
	run(t, func(c cluster) {
		end := time.Now().Add(30 * time.Second)
		var steps []*conch.Hold
		for _, m := range c.reserveMany("d", 2*gate.MaxRemoving+gate.MaxBehind, end) {
			steps = append(steps, c.lock(m, conch.WithOwner("batch")))
		}
		end = end.Add(time.Second)
		c.want(c.at("a").Reservation("build").Acquire(c.soon(), time.Until(end)), nil)
		pass(time.Until(end) + time.Second)
		c.tries(c.at("b"), nil)
		for _, step := range steps {
			c.want(step.Unlock(), nil)
		}
		pass(2 * ttl)
		c.noneIsReserved()
	})
}

func TestManyRemovalsDelayNoLaterOne(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := cluster{conchtest.NewInvited(t, 1), t}
		end := time.Now().Add(time.Minute)
		c.reserveMany("a", 24*gate.MaxRemoving, end)
		end = end.Add(time.Second)
		c.want(c.at("a").Reservation("build").Acquire(c.soon(), time.Until(end)), nil)
		pass(time.Until(end) + time.Second)
		c.tries(c.at("a"), nil)
		if v, err := c.Peer("a").Look(c.soon(), ""); err != nil || len(v.Locks) == 0 {
			t.Errorf("the removals were not spread over time: %v", err)
		}
		pass(ttl)
		c.noneIsReserved()
	})
}
