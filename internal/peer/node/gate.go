package node

import (
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/node/lockview"
	"github.com/conchlock/conch/internal/peer/node/memostore"
)

// Gate is the state of package gate, as far as the store feeds it and views show it. Its methods are
// called during a turn, so they must not call the node.
type Gate interface {
	memostore.Gate
	lockview.Gate
}

// noGate is the Gate of a node whose callers make no reservations.
type noGate struct{}

func (noGate) Stored(*algo.LockMemo, bool, algo.Instant) {}
func (noGate) Timer(string) (uint64, algo.Instant, bool) { return 0, 0, false }
func (noGate) ReservedLocks() []string                   { return nil }
func (noGate) Parked(string) []*lockview.Parked          { return nil }
func (noGate) ParkedLocks() []string                     { return nil }
