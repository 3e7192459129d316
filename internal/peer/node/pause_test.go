package node_test

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/peer/node"
	"github.com/conchlock/conch/internal/peer/transport/memory"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/trace"
)

// entries keeps the events that begin holds.
type entries struct {
	mu     sync.Mutex
	events []trace.Event
}

func (r *entries) Record(e *trace.Event) {
	if e.Kind == trace.Enter {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.events = append(r.events, e.Clone())
	}
}

func (r *entries) Flush() {}

// A process may be stopped between any two lines. If that is after it has read
// the clock that leases are counted by, what it says of a lease by the wall clock
// must not come out later than it ends.
func TestPauseAfterTheClockWasRead(t *testing.T) {
	const stopped = 20 * time.Millisecond
	var last atomic.Int64 // reading of the clock
	start, events := time.Now(), &entries{}
	n, err := node.Start(node.Config{
		Setup: algo.Setup{Self: "a", Incarnation: 1, TTL: algo.Duration(ttl)},
		New: func(s algo.Setup) algo.Process {
			return &lessor{
				setup: s, holds: make(map[string]algo.Instant), contacts: make(map[algo.PeerName]bool),
				renews: new(atomic.Bool), forgets: new(atomic.Bool), floors: new(atomic.Bool), late: new(atomic.Bool), ticks: new(atomic.Int64),
			}
		},
		Clock: func() algo.Instant {
			now := algo.Instant(time.Since(start))
			last.Store(int64(now))
			<-time.After(stopped)
			return now
		},
		Memory:    &disk{},
		Transport: memory.NewNetwork(1, "a").Transport("a", 1),
		Recorder:  events,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()

	h, err := n.Acquire(t.Context(), "x", locker.Request{})
	if err != nil {
		t.Fatal(err)
	}
	// No lease can end later than one that began with the last reading.
	latest := start.Add(time.Duration(last.Load()) + ttl)
	if e := events.events[0]; e.Lease <= 0 || e.At.Add(e.Lease).After(latest) {
		t.Errorf("recorded a lease of %v until %v after its end", e.Lease, e.At.Add(e.Lease).Sub(latest))
	}
	if deadline := h.Deadline(); deadline.After(latest) {
		t.Errorf("the deadline is said to be %v later than it is", deadline.Sub(latest))
	}
}

// A hypervisor pauses a virtual machine, and with it its clock: the holder on it wakes up
// and believes that its lease is young, while somebody else is inside. As soon as it has
// contact with a voter that knows of the other one, it hears that its term is over.
func TestClockThatStoodStill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "relay", 3)
		defer c.close()
		var lag, frozen atomic.Int64 // of a's clock: how long it has stood still; where it stands now, 0 if it runs
		running := c.clock
		if err := c.nodes["a"].Close(); err != nil {
			t.Fatal(err)
		}
		c.clock = func() algo.Instant {
			if at := frozen.Load(); at != 0 {
				return algo.Instant(at)
			}
			return running() - algo.Instant(lag.Load())
		}
		c.start("a")
		c.clock = running
		wait(10 * time.Second) // nobody abstains any more
		first := c.acquire("a", "x")
		wait(3 * time.Second) // its lease is renewed

		pause := func(does func(from, to algo.PeerName)) {
			for _, other := range c.names[1:] {
				does("a", other)
				does(other, "a")
			}
		}
		paused := running()
		frozen.Store(int64(paused))
		pause(c.network.Cut)
		second := c.acquire("b", "x")
		lag.Store(int64(running() - paused))
		frozen.Store(0)
		pause(c.network.Heal)

		woke, left := time.Now(), time.Until(first.Deadline())
		<-first.Context().Done()
		if d := time.Since(woke); d > 2*time.Second { // the longest pause between two attempts to reach a peer
			t.Errorf("both believe that they are inside for %v, and a's lease lasts for %v", d, left)
		}
		if err := first.Release(); !errors.Is(err, fault.ErrLost) {
			t.Errorf("a leaves: %v", err)
		}
		if err := second.Release(); err != nil {
			t.Errorf("b leaves: %v", err)
		}
	})
}
