package gate

import (
	"context"
	"sync"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/peer/node/lockview"
)

// State is what the gate keeps about reserved locks at one peer: the timers of the reservations that
// the peer stores as a voter, and the callers that are parked. It implements node.Gate, so it is made
// before the node. Its methods are safe for concurrent use.
type State struct {
	clock   func() algo.Instant
	drift   int64
	started chan struct{} // tells awaitExpiry of a new timer

	// The node calls in under its own mutex, so never call the node while holding this one.
	mu       sync.Mutex
	now      algo.Instant // the latest reading of the clock
	timers   reservation.Timers
	removals map[string]context.CancelFunc // by lock; each ends the context of an expired reservation
	pollers  map[string]chan struct{}      // by lock; see watchRemoval
	parked   map[string][]*lockview.Parked // by lock, in the order in which they came
}

// NewState starts a timer for each reservation in setup.Memos. The timers go on from saved, which is
// the TimeLeft of an earlier incarnation, or nil.
func NewState(setup algo.Setup, clock func() algo.Instant, saved reservation.TimeLeft) *State {
	s := &State{
		clock:    clock,
		drift:    setup.Drift,
		started:  make(chan struct{}, 1),
		now:      clock(),
		removals: make(map[string]context.CancelFunc),
		pollers:  make(map[string]chan struct{}),
		parked:   make(map[string][]*lockview.Parked),
	}

	for i := range setup.Memos {
		s.Stored(&setup.Memos[i], false, s.now)
	}
	s.timers.Resume(saved, s.now)
	return s
}

// readClock returns the time, which never goes back. s.mu is held.
func (s *State) readClock() algo.Instant {
	s.now = max(s.now, s.clock())
	return s.now
}

// signal wakes the receiver of a channel that has room for one value. A nil channel has no receiver.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
