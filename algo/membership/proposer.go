package membership

import (
	"errors"
	"fmt"
	"slices"

	"github.com/conchlock/conch/algo"
)

// The ways in which a proposal fails, to compare with errors.Is.
var (
	// ErrRefused means that the change is not in force, and never will be through this proposal.
	ErrRefused = errors.New("nothing was changed")
	// ErrSuperseded means that the version on which the change rests is no longer the latest.
	ErrSuperseded = errors.New("another change came first")
	// ErrUndecided means that the change may still come into force. The next proposal either
	// completes it or takes its place.
	ErrUndecided = errors.New("the change is undecided, and may still come into force")
)

// proposal is this peer's attempt to have a successor chosen.
type proposal struct {
	want    algo.Configuration // without its final floor
	offered bool               // Some voter may have accepted want.
	retry   algo.Instant       // when the voters are asked again
	defeats int                // how many ballots were rejected

	completes func(algo.Configuration) error // See Change.

	// The rest belongs to the present ballot.
	ballot   algo.Stamp // zero while the proposer makes way for another
	answered []algo.PeerName
	floor    algo.Token
	latest   Promise             // the one with the highest Accepted
	value    *algo.Configuration // nil in the first phase
}

func (m *Machine) propose(c Change, random uint64) {
	if m.proposal != nil {
		panic("membership: a proposal is open already")
	}
	if now := m.record.Configuration.Version; c.Base < now {
		m.done(fmt.Errorf("%w: version %d is in force, not %d", ErrSuperseded, now, c.Base))
		return
	}
	want, err := m.successor(c, random)
	if err != nil {
		m.done(fmt.Errorf("%w: %w", ErrRefused, err))
		return
	}
	m.proposal = &proposal{want: want, completes: c.Completes}
}

// newcomer returns the peer that is to get a vote, as long as no ballot may begin because that
// peer is not settled in this version (rule A3). Otherwise it returns "".
func (m *Machine) newcomer() algo.PeerName {
	base, p := m.record.Configuration, m.proposal
	for _, name := range lostVotes(p.want, base) {
		r, _ := m.Report(name)
		if p.ballot.IsZero() && !(r.Settled && r.Configuration.Version == base.Version && p.want.HasVote(name, r.ID)) {
			return name
		}
	}
	return ""
}

// pause is how long a proposer waits for answers before it asks again.
func (m *Machine) pause() algo.Duration { return m.record.Configuration.TTL / 8 }

// retry asks the voters that have not answered, in a new ballot if there is none.
func (m *Machine) retry() {
	p := m.proposal
	if p == nil || m.now < m.Wake() {
		return
	}
	if p.ballot.IsZero() {
		m.round++
		p.ballot = algo.Stamp{Time: m.round, Peer: m.self, Incarnation: m.incarnation}
		p.answered, p.floor, p.latest, p.value = nil, p.want.Floor, Promise{}, nil
	}
	m.askAll()
}

func (m *Machine) askAll() {
	m.proposal.retry = m.now.Add(m.pause())
	for _, voter := range m.record.Configuration.Voters() {
		m.ask(voter)
	}
}

// ask sends the question of the present phase to a peer, if its answer is missing.
func (m *Machine) ask(voter algo.PeerName) {
	switch p := m.proposal; {
	case p == nil || p.ballot.IsZero() || !slices.Contains(m.missing(), voter):
	case p.value == nil:
		m.send(voter, Prepare{Version: p.want.Version, Ballot: p.ballot})
	default:
		m.send(voter, Accept{Ballot: p.ballot, Value: *p.value})
	}
}

// missing lists the voters that have not answered in the present phase.
func (m *Machine) missing() []algo.PeerName {
	return slices.DeleteFunc(m.record.Configuration.Voters(), func(v algo.PeerName) bool { return slices.Contains(m.proposal.answered, v) })
}

// counts reports whether an answer is to the present ballot and new, and notes it if so.
func (m *Machine) counts(from algo.PeerName, version uint64, ballot algo.Stamp) bool {
	p := m.proposal
	if version != p.want.Version || ballot != p.ballot || !slices.Contains(m.missing(), from) {
		return false
	}
	p.answered = append(p.answered, from)
	return true
}

func (m *Machine) majority() bool { return len(m.proposal.answered) > len(m.missing()) }

func (m *Machine) receivePromise(from algo.PeerName, a Promise) {
	p := m.proposal
	if a.Value != nil && follows(m.record.Configuration, *a.Value) != nil {
		return
	}
	if p == nil || p.value != nil || !m.counts(from, a.Version, a.Ballot) {
		return
	}
	p.floor = max(p.floor, a.Highest)                   // rule A4
	if a.Value != nil && sameChange(*a.Value, p.want) { // An earlier proposal has left it undecided.
		p.offered = true
	}
	if a.Value != nil && a.Accepted.Compare(p.latest.Accepted) > 0 {
		p.latest = a
	}
	if !m.majority() {
		return
	}
	if other := p.latest.Value; other != nil && p.completes != nil && !sameChange(*other, p.want) {
		if err := p.completes(*other); err != nil {
			m.done(fmt.Errorf("%w: %w", p.failure(), err))
			return
		}
	}
	if p.value = p.latest.Value; p.value == nil { // rule A2
		own := p.want
		own.Floor = p.floor
		p.value = &own
	}
	p.offered = p.offered || sameChange(*p.value, p.want)
	p.answered = nil
	m.askAll()
}

func (m *Machine) receiveAccepted(from algo.PeerName, a Accepted) {
	if p := m.proposal; p != nil && p.value != nil && m.counts(from, a.Version, a.Ballot) && m.majority() {
		m.learn(*p.value)
	}
}

// receiveReject makes way for a higher ballot. The pause grows with each defeat, until it is long
// enough for the other proposer to finish.
func (m *Machine) receiveReject(r Reject) {
	p := m.proposal
	if p == nil || r.Version != p.want.Version || p.ballot.IsZero() || r.Ballot.Compare(p.ballot) <= 0 {
		return
	}
	m.round = max(m.round, r.Ballot.Time)
	p.defeats++
	p.ballot, p.retry = algo.Stamp{}, m.now.Add(algo.Duration(p.defeats)*m.pause())
}

// conclude ends the proposal, if there is one, now that a later version is known.
func (m *Machine) conclude(c algo.Configuration) {
	switch p := m.proposal; {
	case p == nil:
	case sameChange(c, p.want):
		m.done(nil)
	default:
		m.done(fmt.Errorf("%w: version %d is in force", ErrSuperseded, c.Version))
	}
}

// failure returns what becomes of a proposal that ends now.
func (p *proposal) failure() error {
	if p.offered {
		return ErrUndecided
	}
	return ErrRefused
}

func (m *Machine) cancel() {
	p := m.proposal
	if p == nil {
		return
	}
	switch kind := p.failure(); {
	case m.newcomer() != "":
		m.done(fmt.Errorf("%w: %s is not ready to vote yet", kind, m.newcomer()))
	case p.ballot.IsZero():
		m.done(fmt.Errorf("%w: another change is under way", kind))
	default:
		m.done(fmt.Errorf("%w: it needs a majority of the voters, and has no answer from %s", kind, algo.JoinNames(m.missing())))
	}
}

func (m *Machine) done(err error) {
	m.proposal = nil
	m.out = append(m.out, Output{Kind: Done, Configuration: m.record.Configuration, Err: err})
}
