// Package part has what the parts of a node share. The parts are the packages beside this one, and
// each of them owns some of a peer's state.
//
// A part has no mutex for that state, because the node's mutex guards it. So each part has two types.
// Its State is for the node and for other parts, which call it during a turn. Its other type is for
// everybody else: those methods take a turn themselves, so never call them during one.
//
// A part declares what it needs of the node as an interface, and calls that only during a turn.
package part

import (
	"log/slog"
	"sync"

	"github.com/conchlock/conch/algo"
)

// Env is what a node gives to each of its parts. It never changes.
type Env struct {
	// Setup is what the process began with. Package agreement has the voters and the TTL in force.
	Setup algo.Setup
	// Leaser is the process, or nil with an algorithm that has no leases. Call it only during a turn.
	Leaser algo.Leaser
	// Clock reads the peer's own clock.
	Clock  func() algo.Instant
	Logger *slog.Logger
	// Turn is the node's mutex. A turn is the time for which it is held.
	Turn sync.Locker
	// Done is closed when the node serves nobody any more.
	Done <-chan struct{}
}
