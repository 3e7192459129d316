// Package lockview says what one peer knows about a lock without asking anybody, and wakes those who
// watch it. It combines the node's queue with the callers at the gate, the timers of reservations and
// the leases that the process knows of. Package board merges these reports of all peers into a view.
// This package is a part of the node; see package part. No decision about a lock depends on it.
//
// # Terms
//
//   - A parked caller waits at the gate. Its requests are unlisted, so that it is listed only once.
//   - The line of a lock is the hidden lock for which parked callers wait.
//   - A loose hold is one that this peer has let go, or that has moved on. Its lease may still last.
package lockview

import (
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/node/agreement"
	"github.com/conchlock/conch/internal/peer/node/contacts"
	"github.com/conchlock/conch/internal/peer/node/part"
)

// Node is what views need of the node.
type Node interface {
	// EndExpired reads the clocks, and ends the holds whose time is over.
	EndExpired()
	// Now returns the latest reading of the peer's own clock.
	Now() algo.Instant
	// WallTime returns the reading of the wall clock that belongs to Now.
	WallTime() time.Time
	// Queue describes the holds and the waiters of a lock. It is zero if there are none.
	Queue(lock string) Queue
	// ShownLocks lists the locks with a hold that is not hidden, or a waiter that is not unlisted.
	ShownLocks() []string
}

// Queue is what the node has of one lock.
type Queue struct {
	// Hold, Sharers, Stamp, WaitsFor and Requested are as in LockState.
	Hold      *HoldState
	Sharers   []HoldState
	Stamp     algo.Time
	WaitsFor  []algo.PeerName
	Requested time.Time

	Hidden  int // how many holds are hidden
	Waiters []Waiter
}

// Waiter is a caller in the node's queue. It is valid only during the turn.
type Waiter struct {
	*About
	Since    time.Time
	Unlisted bool
}

// Gate is what views need of package gate. It is called during a turn.
type Gate interface {
	// Timer returns the nonce of the reservation that this voter times for a lock, and the end of its time.
	Timer(lock string) (nonce uint64, ends algo.Instant, found bool)
	// ReservedLocks lists the locks whose reservations this voter stores, sorted.
	ReservedLocks() []string
	// Parked lists the callers that wait at the gate for a lock, in the order in which they came.
	Parked(lock string) []*Parked
	// ParkedLocks lists the locks that have such callers.
	ParkedLocks() []string
}

// Parked is a caller that waits at the gate. Its ID is not 0, and its requests have that ID, too.
type Parked struct {
	About
	Since time.Time
	Step  bool // It waits to run a step.
}

// State is the views of one peer. Call its methods during a turn.
type State struct {
	env       part.Env
	node      Node
	gate      Gate
	agreement *agreement.State
	peers     *contacts.State

	loose map[string][]LooseHold // by lock, the latest last

	watchers     map[string]chan struct{} // by lock, or under "" for all; closed at the next change
	watchedLines map[string]string        // the locks that are or were in watchers, by their lines
}

// New returns the views of a node.
func New(gate Gate, env part.Env, node Node, a *agreement.State, peers *contacts.State) *State {
	return &State{
		env:          env,
		node:         node,
		gate:         gate,
		agreement:    a,
		peers:        peers,
		loose:        make(map[string][]LooseHold),
		watchers:     make(map[string]chan struct{}),
		watchedLines: make(map[string]string),
	}
}

// Views is a State for callers outside a turn. Its methods are safe for concurrent use.
type Views struct{ s *State }

// Public returns the Views of a State.
func (s *State) Public() Views { return Views{s} }
