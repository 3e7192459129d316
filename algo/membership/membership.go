// Package membership decides which configuration of a cluster follows which.
//
// The successor of a version is chosen by one instance of single-decree Paxos (Lamport, "Paxos
// Made Simple", 2001) among the voters of that version. Any managed peer may propose. Peers tell
// each other the latest version that they know, so one that has missed several needs only that.
//
// A Machine is pure, like those of package algo, and knows nothing of locks. The algorithm only
// adopts what it decides. docs/internals/voters.md has the rules that comments cite.
package membership

import (
	"maps"
	"slices"

	"github.com/conchlock/conch/algo"
)

// Nobody is the ID of a peer that follows the versions without being managed. No voter has it.
const Nobody = ^algo.MemberID(0)

// Record is what a managed peer keeps on disk.
type Record struct {
	ID            algo.MemberID
	Configuration algo.Configuration // the latest version that it knows

	// The rest is its state as an acceptor, for the next version.

	Promised algo.Stamp          // It takes part in no lower ballot.
	Accepted algo.Stamp          // the ballot in which it has accepted Value
	Value    *algo.Configuration // nil if it has accepted none
}

// Setup is what an incarnation begins with.
type Setup struct {
	Self        algo.PeerName
	Incarnation algo.Incarnation
	// Managed means that Record survives a restart. Any other peer only learns of versions.
	Managed bool
	Record  Record
}

// InputKind is the kind of an Input.
type InputKind uint8

const (
	// Contact means that there is a new link to From, a peer that can adopt versions.
	Contact InputKind = iota + 1
	// Receive means that Message has arrived from From, which may be this peer.
	Receive
	// Learn means that another peer has shown Configuration while a link was set up.
	Learn
	// Tick means that time has passed, or that Settled has changed.
	Tick
	// Propose asks for Change. Done follows. There is one proposal at a time.
	Propose
	// Cancel gives up the proposal. Done follows in the same step.
	Cancel
)

// Input is something that happens to a peer.
type Input struct {
	Kind InputKind
	Now  algo.Instant
	// Settled means that algo.Adopter.Settles has passed, for the version of the latest Adopt.
	Settled bool
	// Highest is algo.Lender.Highest. It is needed only with a Prepare.
	Highest algo.Token

	From          algo.PeerName      // Contact, Receive
	Message       Message            // Receive
	Configuration algo.Configuration // Learn
	Change        Change             // Propose
	Random        uint64             // Propose: a random number other than 0
}

// OutputKind is the kind of an Output.
type OutputKind uint8

const (
	// Send means that Message has to be given to the link to To. A message to this peer itself
	// comes back as an input, after the other outputs of this step.
	Send OutputKind = iota + 1
	// Keep means that Record has to be synced before any later output is carried out. If that
	// fails, those of this step are dropped. If the record has a new version, the peer must stop.
	Keep
	// Adopt means that Configuration is in force.
	Adopt
	// Done ends the proposal. Unless Err is set, Configuration is the result.
	Done
)

// Output is one result of an input.
type Output struct {
	Kind          OutputKind
	To            algo.PeerName      // Send
	Message       Message            // Send
	Record        Record             // Keep
	Configuration algo.Configuration // Adopt, Done
	Err           error              // Done
}

// Machine is one incarnation's part in the agreement: acceptor, proposer and learner.
type Machine struct {
	self        algo.PeerName
	incarnation algo.Incarnation
	managed     bool
	record      Record
	settled     bool
	told        standing                  // what the others were last told
	peers       map[algo.PeerName]*Report // those with a link; nil until one has reported
	round       algo.Time                 // the highest of any ballot that this peer has seen
	proposal    *proposal                 // nil if there is none

	// These belong to the present step.
	now algo.Instant
	out []Output
}

// standing is the part of a Report that changes.
type standing struct {
	version            uint64
	settled, undecided bool
}

// New returns the machine of one incarnation.
func New(s Setup) *Machine {
	m := &Machine{
		self: s.Self, incarnation: s.Incarnation, managed: s.Managed, record: s.Record,
		peers: make(map[algo.PeerName]*Report), round: s.Record.Promised.Time,
	}
	m.told = m.standing()
	return m
}

// Step handles one input and returns what follows from it.
func (m *Machine) Step(in Input) []Output {
	m.now, m.out = in.Now, nil
	settles := in.Settled && !m.settled
	m.settled = in.Settled
	switch in.Kind {
	case Contact:
		m.peers[in.From] = nil
		m.report(in.From)
	case Receive:
		m.receive(in)
	case Learn:
		m.learn(in.Configuration)
	case Propose:
		m.propose(in.Change, in.Random)
	case Cancel:
		m.cancel()
	}
	if settles {
		m.ask(m.self)
	}
	m.retry()
	m.announce()
	return m.out
}

func (m *Machine) receive(in Input) {
	if _, linked := m.peers[in.From]; !linked && in.From != m.self {
		return
	}
	switch msg := in.Message.(type) {
	case Report:
		kept := msg // With a list of the members for each member, memory would grow with their square.
		kept.Configuration = algo.Configuration{Version: msg.Configuration.Version}
		m.peers[in.From] = &kept
		m.learn(msg.Configuration)
		m.ask(in.From) // It may have been unable to answer until now.
	case Prepare:
		m.receivePrepare(in.From, msg, in.Highest)
	case Accept:
		m.receiveAccept(in.From, msg)
	case Promise:
		m.receivePromise(in.From, msg)
	case Accepted:
		m.receiveAccepted(in.From, msg)
	case Reject:
		m.receiveReject(msg)
	}
}

// learn adopts a version that was decided, if it is newer and of this cluster (rule A7). A peer
// that has a link need not be named.
func (m *Machine) learn(c algo.Configuration) {
	own := m.record.Configuration
	if c.Version <= own.Version || Belongs(m.self, m.record.ID, true, own, c) != nil {
		return
	}
	m.record, m.settled = Record{ID: m.record.ID, Configuration: c}, false
	m.keep()
	m.announce()
	m.out = append(m.out, Output{Kind: Adopt, Configuration: c})
	m.conclude(c)
}

// keep has the record synced (rule A5). Each answer does so, even if it repeats an earlier one,
// since that may have been lost with a write that failed.
func (m *Machine) keep() { m.out = append(m.out, Output{Kind: Keep, Record: m.record}) }

func (m *Machine) standing() standing {
	return standing{m.record.Configuration.Version, m.settled, m.record.Value != nil}
}

// announce reports to all peers if there is news.
func (m *Machine) announce() {
	if m.told == m.standing() {
		return
	}
	m.told = m.standing()
	for _, name := range slices.Sorted(maps.Keys(m.peers)) {
		m.report(name)
	}
}

// report sends a Report, except in a cluster that may never have opted in.
func (m *Machine) report(to algo.PeerName) {
	if m.managed || m.record.Configuration.Version > 0 {
		m.send(to, m.own())
	}
}

func (m *Machine) own() Report {
	r := Report{ID: m.record.ID, Managed: m.managed, Settled: m.settled, Undecided: m.record.Value != nil}
	if m.record.Configuration.Version > 0 {
		r.Configuration = m.record.Configuration
	}
	return r
}

func (m *Machine) send(to algo.PeerName, msg Message) {
	if _, linked := m.peers[to]; linked || to == m.self {
		m.out = append(m.out, Output{Kind: Send, To: to, Message: msg})
	}
}

// Forget ends the link to a peer: nothing is sent to it or taken from it until the next Contact.
func (m *Machine) Forget(peer algo.PeerName) { delete(m.peers, peer) }

// Report returns what a peer has last said about itself on its present link, or what this peer
// would say. Of another peer's configuration, only the version is set.
func (m *Machine) Report(peer algo.PeerName) (r Report, known bool) {
	if peer == m.self {
		return m.own(), true
	}
	if r := m.peers[peer]; r != nil {
		return *r, true
	}
	return Report{}, false
}

// Settled returns Settled of the latest input, or false if that has led to a new version.
func (m *Machine) Settled() bool { return m.settled }

// Wake returns the instant at which the machine needs a Tick, or algo.Never.
func (m *Machine) Wake() algo.Instant {
	if m.proposal == nil || m.newcomer() != "" {
		return algo.Never
	}
	return m.proposal.retry
}
