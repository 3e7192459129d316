// Package agreement keeps the configuration that is in force at a peer: the voters, the members and
// the TTL. It drives the machine of package membership, which agrees with the other peers on the next
// version, and it stores what that machine wants kept. It is a part of the node; see package part.
//
// # Terms
//
//   - A peer follows if it adopts new versions. It is managed if it also stores them, and can propose
//     and vote.
//   - The bound is how long a promise from before a restart can last. A voter abstains for that long
//     after a crash.
//
// # Invariants
//
//  1. A managed peer has a version on disk before the node adopts it, and an answer before it sends it.
//  2. The bound on disk covers each lease that this peer may have promised. It is raised before a longer
//     TTL is in force, and lowered only after the longer leases have ended.
package agreement

import (
	"slices"
	"sync/atomic"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
	"github.com/conchlock/conch/internal/peer/node/part"
)

// Config is what a peer needs to take part in changes of the configuration. With the zero value, the
// voters and the TTL of its algo.Setup stay in force.
type Config struct {
	Follows, Managed bool
	// Record has the configuration in force, even if that is version 0.
	Record membership.Record
	Bound  algo.Duration   // the Setup.Bound that the next incarnation would find
	Former []algo.PeerName // peers that are known to have been members
	Disk   Disk
}

// Disk is the part of a peer's memory that changes with the configuration.
type Disk interface {
	// KeepMembership syncs the record of a managed peer.
	KeepMembership(r membership.Record) error
	// KeepFormer syncs the names of former members.
	KeepFormer(names []algo.PeerName) error
	// Bind syncs the Setup.Bound of the next incarnation.
	Bind(bound algo.Duration) error
}

// Node is what the agreement needs of the node.
type Node interface {
	// Now returns the latest reading of the clock.
	Now() algo.Instant
	// ReadClock takes a new reading.
	ReadClock()
	// Err returns why the node has ended, or nil.
	Err() error
	// Fail ends the node as a crash would.
	Fail(err error)
	// Agree moves the Lamport clock for an input, and then gives that input to State.Step.
	Agree(in membership.Input)
	// Send sends a message to another peer.
	Send(to algo.PeerName, m algo.Message)
	// Adopt tells the process and the links that a new version is in force.
	Adopt(before, now algo.Configuration)
	// Down returns why a known peer is out of reach.
	Down(name algo.PeerName) (reason string, down bool)
}

// State is one peer's part in the agreement. Call its methods during a turn.
type State struct {
	cfg     Config
	env     part.Env
	node    Node
	machine *membership.Machine

	config algo.Configuration // in force
	voters []algo.PeerName    // in force, sorted

	// These repeat fields of config, so that they can be read outside a turn.
	ttl     atomic.Int64
	cluster atomic.Uint64
	marked  atomic.Bool

	bound  algo.Duration // on disk
	lapses algo.Instant  // when the promises of earlier incarnations and versions are over
	young  algo.Instant  // until when holds may begin with a lease of the version before

	proposer chan struct{}          // has an element while a caller proposes
	outcome  chan membership.Output // of that caller's proposal

	former []algo.PeerName // peers that have been members; some may be members again
	warned []algo.PeerName // names that Excludes has warned of
}

// New returns the state with which an incarnation begins.
func New(cfg Config, env part.Env, node Node) *State {
	setup := env.Setup
	s := &State{
		cfg:      cfg,
		env:      env,
		node:     node,
		machine:  membership.New(membership.Setup{Self: setup.Self, Incarnation: setup.Incarnation, Managed: cfg.Managed, Record: cfg.Record}),
		config:   cfg.Record.Configuration,
		voters:   setup.Voters,
		bound:    cfg.Bound,
		lapses:   setup.Now.Add(cfg.Bound),
		proposer: make(chan struct{}, 1),
		outcome:  make(chan membership.Output, 1),
		former:   cfg.Former,
	}

	s.ttl.Store(int64(setup.TTL))
	s.cluster.Store(s.config.Cluster)
	s.marked.Store(s.config.Marked)
	return s
}

// Follows reports whether this peer adopts new versions.
func (s *State) Follows() bool { return s.cfg.Follows }

// Configuration returns the version in force.
func (s *State) Configuration() algo.Configuration { return s.config }

// Voters returns the voters in force, sorted. The list must not be changed.
func (s *State) Voters() []algo.PeerName { return s.voters }

// Votes reports whether a peer has a vote.
func (s *State) Votes(name algo.PeerName) bool { return slices.Contains(s.voters, name) }

// IsMember reports whether the configuration names a peer. Others come and go, if there are any.
func (s *State) IsMember(name algo.PeerName) bool {
	_, named := s.config.Member(name)
	return named || s.Votes(name)
}

// LeavesOut reports whether the peers have agreed on a closed list of members that lacks another peer.
func (s *State) LeavesOut(name algo.PeerName) bool {
	hasList := s.config.Version > 0 && !s.env.Setup.Open
	return hasList && name != s.env.Setup.Self && !s.IsMember(name)
}

// TTL returns the TTL in force. It needs no turn.
func (s *State) TTL() algo.Duration { return algo.Duration(s.ttl.Load()) }

// ShortestTTL returns the shortest TTL with which a hold may begin. After a change, that may still be
// the TTL of the version before.
func (s *State) ShortestTTL(now algo.Instant) algo.Duration {
	if now < s.young {
		return min(s.config.TTL, s.config.Before)
	}
	return s.TTL()
}

// Reserves reports whether the configuration allows reservations. It needs no turn.
func (s *State) Reserves() bool { return s.marked.Load() }

// Report returns what a peer has last said about itself; see membership.Machine.Report.
func (s *State) Report(name algo.PeerName) (r membership.Report, known bool) {
	return s.machine.Report(name)
}

// Forget tells the machine to forget a peer. Nothing else follows from that, so it may be called
// while outputs are carried out.
func (s *State) Forget(name algo.PeerName) { s.machine.Forget(name) }
