package contacts

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/rpc/fault"
)

// This file answers questions about the peers.

// Status is what a node knows of another peer.
type Status struct {
	Name        algo.PeerName
	Incarnation algo.Incarnation // 0 before the first contact
	Up          bool
	Since       time.Time
	Reason      string // why it is down
	Suspected   string // why discovery takes it for dead or gone; empty if it does not
	OnDemand    bool   // neither it nor this peer has a vote, so they have a link only while they contend
	Release     string // as of its last contact; see release.Reported
}

// Unlinked reports whether there is no link, and none has to be there. Nothing is known of the
// peer then.
func (p Status) Unlinked() bool { return p.OnDemand && !p.Up }

func (s *State) status(name algo.PeerName, p *peer) Status {
	return Status{
		Name: name, Incarnation: p.incarnation, Up: p.up, Since: p.since, Reason: p.reason, Suspected: p.suspected,
		OnDemand: s.cfg.Transport.OnDemand(name), Release: p.release,
	}
}

// List returns the other peers that are not gone, sorted by name.
func (s *State) List() (list []Status) {
	for _, name := range slices.Sorted(maps.Keys(s.peers)) {
		if p := s.peers[name]; !p.gone {
			list = append(list, s.status(name, p))
		}
	}
	return list
}

// Guests lists the peers without a vote that may hold or want a lock or, with an empty name, all of
// them, sorted by name. Only a voter lists any.
func (all Peers) Guests(lock string) (list []Status) {
	s := all.s
	s.env.Turn.Lock()
	defer s.env.Turn.Unlock()
	if s.env.Leaser == nil || !s.agreement.Votes(s.env.Setup.Self) {
		return nil
	}

	for _, name := range s.involved(lock) {
		p := s.peers[name]
		if p != nil && !p.gone && !s.agreement.Votes(name) {
			list = append(list, s.status(name, p))
		}
	}
	return list
}

// involved lists the peers that may hold or want a lock or its line, sorted. With an empty name, it
// lists all peers.
func (s *State) involved(lock string) []algo.PeerName {
	if lock == "" {
		return slices.Sorted(maps.Keys(s.peers))
	}

	names := s.env.Leaser.Involved(lock)
	if s.agreement.Reserves() {
		names = append(names, s.env.Leaser.Involved(reservation.Line(lock))...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// MemberState is where a peer stands. A voter has its vote if Configuration.HasVote for its ID.
type MemberState struct {
	Name     algo.PeerName
	Up       bool
	Reason   string // why it is down
	Unlinked bool   // as in Status
	// Abstains is for how much longer it grants no votes. Another peer says so only if this one has
	// seen it restart.
	Abstains time.Duration
	// Follows means that it can adopt versions, as of its last contact. A voter that is not managed
	// cannot. From version 1 on it has no links.
	Follows bool
	// Known means that it has reported the rest. In version 0 only managed peers do.
	Known     bool
	Version   uint64
	ID        algo.MemberID
	Managed   bool
	Settled   bool // It is ready for the next change.
	Undecided bool // It has accepted a change whose outcome it does not know.
	// Presence is the last one that it has announced on its present link, or nil. It must not be changed.
	Presence *membership.Presence
}

// Members returns where all known peers stand, members or not, and this one. They are sorted by name.
func (s *State) Members() (list []MemberState) {
	now := s.env.Clock()
	names := append(slices.Collect(maps.Keys(s.peers)), s.env.Setup.Self)
	slices.Sort(names)

	for _, name := range names {
		if p := s.peers[name]; p == nil || !p.gone {
			list = append(list, s.memberState(name, p, now))
		}
	}
	return list
}

// memberState describes another peer or, if p is nil, this one.
func (s *State) memberState(name algo.PeerName, p *peer, now algo.Instant) MemberState {
	r, known := s.agreement.Report(name)
	m := MemberState{
		Name: name, Known: known,
		Version: r.Configuration.Version, ID: r.ID, Managed: r.Managed, Settled: r.Settled, Undecided: r.Undecided,
	}
	if p == nil {
		m.Up, m.Follows, m.Abstains = true, s.agreement.Follows(), s.Abstains(now)
		return m
	}

	m.Up, m.Reason, m.Follows, m.Presence = p.up, p.reason, p.follows, p.heard
	m.Abstains = time.Duration(max(0, p.abstains.Sub(now)))
	m.Unlinked = s.status(name, p).Unlinked()

	// A voter that has not opted in gets no reports, but hears which voters have no vote.
	if !s.agreement.Follows() && p.follows && s.agreement.Votes(name) {
		m.Known, m.Managed = true, true
		if p.voteless {
			m.ID = membership.Nobody
		}
	}
	return m
}

// IsUp reports whether there is a peer of that name, and its link is up.
func (all Peers) IsUp(name algo.PeerName) bool {
	all.s.env.Turn.Lock()
	defer all.s.env.Turn.Unlock()
	return all.s.IsUp(name)
}

// IsUp reports whether there is a peer of that name, and its link is up.
func (s *State) IsUp(name algo.PeerName) bool {
	p := s.peers[name]
	return p != nil && p.up
}

// Knows reports whether another peer belongs to the cluster: it is a member or, in an open
// cluster, has been found and has not left.
func (all Peers) Knows(name algo.PeerName) bool {
	s := all.s
	s.env.Turn.Lock()
	defer s.env.Turn.Unlock()
	p := s.peers[name]
	return p != nil && !p.gone && !s.agreement.LeavesOut(name)
}

// Down reports whether a peer is in the table and not up, and returns the reason.
func (s *State) Down(name algo.PeerName) (reason string, down bool) {
	p := s.peers[name]
	if p == nil || p.up {
		return "", false
	}
	return p.reason, true
}

// AllDown lists the peers that are down, in any order.
func (s *State) AllDown() (names []algo.PeerName) {
	for name, p := range s.peers {
		if !p.up {
			names = append(names, name)
		}
	}
	return names
}

// IsUnreachable is Down for a peer that should have a link. One that is linked only on demand may
// run without a link.
func (s *State) IsUnreachable(name algo.PeerName) bool {
	_, down := s.Down(name)
	return down && !s.cfg.Transport.OnDemand(name)
}

// MayBeAway reports whether it is no cause for a warning that a peer is out of reach.
func (s *State) MayBeAway(name algo.PeerName) bool {
	p := s.peers[name]
	saidGoodbye := p != nil && p.away
	return saidGoodbye || s.cfg.Transport.OnDemand(name)
}

// HasStartedSince reports whether a peer, which may be this one, is known to have restarted after an instant.
func (s *State) HasStartedSince(name algo.PeerName, at algo.Instant) bool {
	if name == s.env.Setup.Self {
		return at < s.env.Setup.Now
	}
	p := s.peers[name]
	return p != nil && p.restarted != 0 && at < p.restarted
}

// IsReplaced reports whether a peer, which may be this one, is known to have another incarnation by now.
func (s *State) IsReplaced(name algo.PeerName, incarnation algo.Incarnation) bool {
	if name == s.env.Setup.Self {
		return incarnation != s.env.Setup.Incarnation
	}
	p := s.peers[name]
	return p != nil && p.incarnation != 0 && p.incarnation != incarnation
}

// Describe lists peers after an introduction, as in "waits for peer b; peer c, which is down:
// connection refused". Without peers it returns the zero Wait.
func (s *State) Describe(intro string, waits []algo.PeerName) fault.Wait {
	if len(waits) == 0 {
		return fault.Wait{}
	}

	names, words := make([]string, len(waits)), make([]string, len(waits))
	for i, name := range waits {
		names[i], words[i] = string(name), "peer "+string(name)
		switch p := s.peers[name]; {
		case p == nil:
		case !p.up:
			words[i] += ", which is down: " + p.reason
		case p.voteless && s.agreement.Votes(name):
			words[i] += ", which has no vote because its directory is new"
		}
	}
	return fault.Wait{Peers: names, Text: intro + strings.Join(words, "; ")}
}
