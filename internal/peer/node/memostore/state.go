// Package memostore writes a voter's memos to its disk, watches that disk, and says what is wrong
// with it. It also reads the memos for backups and listings. The process decides what is stored, and
// has a copy of it all. This package is a part of the node; see package part.
//
// # Terms
//
//   - A memo is what a lock remembers: its note, its job's record and its reservation.
//   - A voter is blank while it may lack memos.
//   - A memo is late if it was waiting for the disk when a write failed or hung. The process may have
//     taken it for refused.
//
// # Invariants
//
//  1. The process is told that a memo is stored only once the memo is on disk.
//  2. Nobody waits for the disk during a turn, so a disk that hangs delays no lock and no renewal.
//  3. A memo that cannot be stored is tried again, until a later one replaces it or the node ends.
package memostore

import (
	"sync"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/node/agreement"
	"github.com/conchlock/conch/internal/peer/node/contacts"
	"github.com/conchlock/conch/internal/peer/node/part"
	"github.com/conchlock/conch/internal/trace"
)

// Config says where a peer keeps its memos.
type Config struct {
	Disk      Disk
	Volatile  bool   // Disk does not survive a restart.
	Doubt     error  // the error of all calls for memos, or nil
	Algorithm string // its name, for errors
	Gate      Gate
}

// Disk stores memos. It may also have the methods Free and Probe of state.State.
type Disk interface {
	// Store makes it safe that the next incarnation's Setup.Memos has these, or newer ones of the
	// same locks. A memo without a lock ends Setup.Blank or, with Erase, removes all memos and sets
	// it. Store is called outside a turn. A node that cannot store a memo goes on without it.
	Store(list []algo.LockMemo) error
}

// Gate times the reservations that are stored. It is called during a turn.
type Gate interface {
	// Stored is told of each memo that has reached the disk. The clock was read after the memo arrived.
	Stored(m *algo.LockMemo, late bool, now algo.Instant)
}

// Node is what the store needs of the node.
type Node interface {
	// Now returns the latest reading of the clock.
	Now() algo.Instant
	// Err returns why the node has ended, or nil.
	Err() error
	// Step gives the process an input, and records the event if it has a kind.
	Step(in algo.Input, e trace.Event)
	// NotifyViews wakes all who watch locks.
	NotifyViews()
}

// State is the store of one peer. Call its methods during a turn, unless they say otherwise.
type State struct {
	cfg       Config
	env       part.Env
	node      Node
	agreement *agreement.State
	peers     *contacts.State

	queue   []algo.LockMemo       // to be stored, in order
	pending map[string]algo.Token // the numbers of the memos that are not stored yet, by lock
	delayed map[string]algo.Token // those of pending when the disk last failed

	writeErr error   // why the latest failed write has failed
	probeErr error   // the result of the latest probe
	diskLow  bool    // whether the disk has little room left
	logged   trouble // what the log has last said

	// These say which goroutines run.
	writing, watching, probing bool
	work                       sync.WaitGroup
}

// New returns a store that has nothing to write yet.
func New(cfg Config, env part.Env, node Node, a *agreement.State, peers *contacts.State) *State {
	return &State{cfg: cfg, env: env, node: node, agreement: a, peers: peers, pending: make(map[string]algo.Token)}
}

// Wait waits for the store's goroutines, once the node has ended. Call it outside a turn.
func (s *State) Wait() { s.work.Wait() }

// Store is a State for callers outside a turn. Its methods are safe for concurrent use.
type Store struct{ s *State }

// Public returns the Store of a State.
func (s *State) Public() Store { return Store{s} }
