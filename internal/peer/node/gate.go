package node

import (
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/node/memostore"
)

// Gate is the state of package gate, as far as the node feeds it and views show it. The node calls
// these methods during a turn, so they must not call the node.
type Gate interface {
	memostore.Gate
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

// noGate is the Gate of a node whose callers make no reservations.
type noGate struct{}

func (noGate) Stored(*algo.LockMemo, bool, algo.Instant) {}
func (noGate) Timer(string) (uint64, algo.Instant, bool) { return 0, 0, false }
func (noGate) ReservedLocks() []string                   { return nil }
func (noGate) Parked(string) []*Parked                   { return nil }
func (noGate) ParkedLocks() []string                     { return nil }
