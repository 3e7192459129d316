// Package contacts keeps what a node knows about the other peers: which ones there are, their links,
// whether they are up, and whether they vote. It also tells the links when the members change. It is
// a part of the node; see package part.
//
// # Terms
//
//   - A member is there for as long as the configuration names it. In an open cluster, other peers
//     come and go, and discovery tells of them.
//   - A guest is a peer without a vote. Two guests have a link only on demand.
//   - A peer is gone once the process has been told that it has left. It stays in the table until its
//     link has ended, and its packets are dropped meanwhile.
//   - A voter abstains while it grants no votes, as it does after a crash.
//
// News about peers decides nothing: a peer that is forgotten by mistake comes back with a new link.
package contacts

import (
	"sync"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
	"github.com/conchlock/conch/internal/peer/node/agreement"
	"github.com/conchlock/conch/internal/peer/node/part"
	"github.com/conchlock/conch/internal/trace"
)

// Config has the links of a node.
type Config struct {
	Transport Transport
	Links     Links // needed only if the peer follows new versions
	// Removed is told, during a turn, of each peer that has left the table.
	Removed func(name string)
	// ClockAhead returns by how much this machine's wall clock is ahead of a peer's. It may be nil.
	ClockAhead func(algo.PeerName) (_ time.Duration, known bool)
}

// Transport is the part of node.Transport that concerns single peers.
type Transport interface {
	Add(peer algo.PeerName)
	Remove(peer algo.PeerName)
	OnDemand(peer algo.PeerName) bool
	Connect(peer algo.PeerName)
}

// Links is the part of a transport that changes with the configuration. Like Add and Remove, its
// methods wait for calls of the node, so they must not be called during a turn.
type Links interface {
	// Adopt makes links with all members, and ends those with peers that cannot follow.
	Adopt(c algo.Configuration)
	// Expel is Remove for any peer, even a member.
	Expel(peer algo.PeerName)
}

// Node is what this package needs of the node.
type Node interface {
	// Now returns the latest reading of the clock.
	Now() algo.Instant
	// ReadClock takes a new reading.
	ReadClock()
	// EndExpired reads the clock, and ends the holds whose time is over.
	EndExpired()
	// Arm sets the node's timer, for which it calls State.Wake.
	Arm()
	// Closing reports whether the node's Close was called.
	Closing() bool
	// Step gives the process an input, and records the event.
	Step(in algo.Input, e trace.Event)
	// Record records an event without a step.
	Record(e trace.Event)
	// Announce sends a presence to another peer. It reports false if the node has ended.
	Announce(to algo.PeerName, p membership.Presence) bool
}

// State is the table of the other peers. Call its methods during a turn, unless they say otherwise.
type State struct {
	cfg       Config
	env       part.Env
	node      Node
	agreement *agreement.State

	peers   map[algo.PeerName]*peer
	changed chan struct{} // closed at the next change; nil if nobody waits for one

	abstained bool         // whether this peer's abstention after its start is over
	nextVote  algo.Instant // when the abstention of another peer ends next

	former   []algo.PeerName // peers that are no members any more, until relink has dealt with them
	adopted  chan struct{}   // tells follow of a new version
	follower sync.WaitGroup
	changing sync.Mutex // held while peers come and go; taken before a turn
}

// peer is what is known of another peer.
type peer struct {
	// These are as of the latest contact.
	link        Link // nil before the first contact
	incarnation algo.Incarnation
	restarted   algo.Instant // when that incarnation was found to replace an earlier one, or 0
	release     string
	follows     bool         // whether it can adopt versions of the configuration
	abstains    algo.Instant // until when it grants no votes, as far as is known

	up       bool
	told     bool      // what the process was told about up
	since    time.Time // when up last changed
	reason   string    // why it is down
	recorded []string  // the reasons that were recorded since up last changed
	away     bool      // whether it has closed its links in good order, and has not been up since

	found     bool   // whether discovery has told of it
	suspected string // why discovery takes it for dead or gone; empty if it does not
	gone      bool
	voteless  bool // whether it has said that it casts no vote

	sent, heard *membership.Presence // the latest ones on the present link
}

func newPeer() *peer { return &peer{since: time.Now(), reason: "no contact yet"} }

// New returns a table with the peers in env.Setup.Others.
func New(cfg Config, env part.Env, node Node, a *agreement.State) *State {
	s := &State{
		cfg:       cfg,
		env:       env,
		node:      node,
		agreement: a,
		peers:     make(map[algo.PeerName]*peer, len(env.Setup.Others)),
		adopted:   make(chan struct{}, 1),
	}
	for _, name := range env.Setup.Others {
		s.peers[name] = newPeer()
	}
	return s
}

// Peers is a State for callers outside a turn. Its methods are safe for concurrent use.
type Peers struct{ s *State }

// Public returns the Peers of a State.
func (s *State) Public() Peers { return Peers{s} }

// Changed returns a channel that is closed as soon as anything changes that is known of the peers.
func (all Peers) Changed() <-chan struct{} {
	s := all.s
	s.env.Turn.Lock()
	defer s.env.Turn.Unlock()

	if s.changed == nil {
		s.node.ReadClock()
		s.awaitVotes(s.node.Now()) // What has ended by now is no news.
		s.changed = make(chan struct{})
		s.node.Arm()
	}
	return s.changed
}

// Notify wakes those who wait for Changed, for news that the node does not know of.
func (all Peers) Notify() {
	all.s.env.Turn.Lock()
	defer all.s.env.Turn.Unlock()
	all.s.Notify()
}

// LagChanged implements node.LagWatcher.
func (all Peers) LagChanged() { all.Notify() }

// Notify wakes those who wait for Peers.Changed.
func (s *State) Notify() {
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}
