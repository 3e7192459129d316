package relay

import (
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
)

// This file lets voters, members and the TTL change while locks are held. Its rules, V1 and so on,
// are in docs/algorithms/voters.md.

// adoption is where a peer stands among the versions of the configuration.
type adoption struct {
	id     algo.MemberID
	linger algo.Duration       // as in algo.Setup
	config *algo.Configuration // nil in version 0
	before algo.Duration       // No lease of an earlier version is longer.
	joins  algo.Instant        // A new voter votes for no request before then.
	lapses algo.Instant        // By then all those leases are over; Never while that is not known.
}

// current returns the version that this peer is in.
func (p *Process) current() uint64 { return p.peers[p.me].version }

// agrees reports whether a peer has said that it is in this peer's version.
func (p *Process) agrees(i int) bool { return p.peers[i].version == p.current() }

// mayVote reports whether a voter is within reach, and has the directory that its vote belongs to
// (rule V13).
func (p *Process) mayVote(v int) bool { return p.reaches(v) && !p.peers[v].voteless }

// changing reports whether a lease of an earlier version may still be running.
func (p *Process) changing() bool { return p.now < p.lapses }

// longest returns the TTL of the longest lease that may be running (rule V9).
func (p *Process) longest() algo.Duration {
	if p.changing() {
		return max(p.ttl, p.before)
	}
	return p.ttl
}

// retry returns after how long a question to the voters is repeated. A lease from before the TTL
// has risen needs its answer as soon as it did then (rule V6).
func (p *Process) retry() algo.Duration {
	if p.changing() {
		return min(p.ttl, p.config.Before) / 6
	}
	return p.ttl / 6
}

// informed reports whether a condition holds for so many voters that one of them is in each
// majority that has confirmed something. That majority may be of another version (rule V11).
func (p *Process) informed(is func(voter int) bool) bool {
	if p.config != nil {
		return p.voters.majority(is)
	}
	return p.voters.inEveryMajority(is)
}

// Settles implements algo.Adopter.
func (p *Process) Settles() algo.Instant {
	// Version 0 wipes nothing, though a peer may have memos from before an offline change (rule V12).
	if p.wipes || p.isStale() || !p.votes && len(p.memos.list) > 0 || p.votes && (p.blank || p.copies()) {
		return algo.Never
	}
	return max(p.abstains, p.lapses)
}

// adopt goes on to a later version (rule V5).
func (p *Process) adopt(c *algo.Configuration) {
	if c.Version <= p.current() {
		return
	}
	voted := p.votes
	p.configure(c, p.longest())
	if voted && !p.votes || !voted && p.remembers() { // A former voter may have Stores under way.
		p.wipe()
	}
	if p.votes && !voted {
		p.joins = p.now.Add(p.retry() / 2) // rule V6
	}
	for _, l := range p.locks {
		l.forgetCounts()
		l.voter.stubs.prolong()
		if p.votes && !voted {
			l.queue.waiting = nil // It has missed the RELEASEs that tell which requests have won.
		}
	}
	var gone []algo.PeerName
	for i, name := range p.names {
		if name != "" && i != p.me && !p.belongs(i) {
			gone, p.peers[i] = append(gone, name), peer{} // so that it is given no token
		}
		p.greet(i)
	}
	p.countAdopters()
	for _, name := range gone {
		p.leave(algo.Input{Kind: algo.Leave, From: name})
	}
	for i := range p.peers {
		if p.agrees(i) {
			p.meet(i)
		}
	}
}

// startFrom returns a Setup in which the configuration, if any, has taken the place of other fields.
func startFrom(s algo.Setup) algo.Setup {
	c := s.Configuration
	if c == nil {
		return s
	}
	s.Others, s.Voters, s.TTL = nil, c.Voters(), c.TTL
	for _, m := range c.Members {
		if m.Name != s.Self && (m.Votes || !s.Open) {
			s.Others = append(s.Others, m.Name)
		}
	}
	return s
}

// resumeVersion begins an incarnation in the version that its disk names.
func (p *Process) resumeVersion(s algo.Setup) {
	p.id, p.linger = s.ID, s.Linger
	if c := s.Configuration; c == nil || c.Version == 0 {
		p.votes = p.votes && p.id == algo.Founder // rule V13
		p.peers[p.me].voteless = !p.votes
		return
	}
	p.configure(s.Configuration, s.Bound)
	p.countAdopters()
}

// configure takes the voters, the TTL and the floor of a version. This peer's own promises last for
// at most bound.
func (p *Process) configure(c *algo.Configuration, bound algo.Duration) {
	p.config, p.peers[p.me].version = c, c.Version
	p.before, p.lapses = max(c.Before, bound), algo.Never
	p.ttl, p.rests = c.TTL, min(p.linger, c.TTL/3)
	p.folded = max(p.folded, c.Floor) // rule V3
	p.voters, p.votes, p.fetched = nil, c.HasVote(p.self, p.id), false
	p.peers[p.me].voteless = !p.votes
	for _, m := range c.Members {
		i := p.index(m.Name)
		if i < 0 && (m.Votes || !p.open) {
			i = p.join(m.Name)
		}
		if m.Votes {
			p.voters = append(p.voters, i)
		}
	}
	slices.Sort(p.voters)
}

// belongs reports whether a peer keeps its place in the present version.
func (p *Process) belongs(i int) bool {
	if p.open {
		return p.voters.contains(i) || p.peers[i].incarnation != 0
	}
	_, member := p.config.Member(p.names[i])
	return member
}

// greet tells a peer which version this one is in, before anything else (rule V4). A peer that
// knows no versions would count every answer, so its link ends here.
func (p *Process) greet(i int) {
	o := &p.peers[i]
	switch {
	case i == p.me || o.incarnation == 0:
	case p.config == nil:
		if !p.votes && p.voters.contains(p.me) && !o.legacy { // The others must not count on its vote.
			p.tell(i, msg.Adopted{}, whyAdopted)
		}
	case o.legacy:
		*o = peer{}
		for _, l := range p.locks {
			l.dropOld(i)
		}
	default:
		o.source, o.bundleLink = source{suspect: o.suspect}, bundleLink{}
		p.tell(i, msg.Adopted{Version: p.current(), Votes: p.votes}, whyAdopted)
	}
}

// receiveAdopted takes note of a peer's version.
func (p *Process) receiveAdopted(from int, m msg.Adopted) {
	if p.peers[from].version, p.peers[from].voteless = m.Version, !m.Votes; p.agrees(from) {
		p.countAdopters()
		p.meet(from)
	}
}

// countAdopters begins the wait for the leases of earlier versions, once a majority has left these
// behind: each such lease rests on one of its voters (rule V2).
func (p *Process) countAdopters() {
	if p.lapses == algo.Never && p.voters.majority(func(v int) bool { return p.agrees(v) && !p.peers[v].voteless }) {
		p.lapses = p.now.Add(p.before + p.slack(p.before))
	}
}

// crosses reports whether a message counts even if its sender is in another version (rule V4). These
// rest on no majority, and are not repeated.
func crosses(m algo.Message) bool {
	switch m := m.(type) {
	case msg.Adopted, msg.Cancel, msg.Inquire, msg.Yield, msg.Release, msg.Token, msg.Wait, msg.Left, msg.Stays, msg.Probe, msg.Farewell:
		return true
	case msg.Check:
		return m.Revoke && !m.Forced
	}
	return false
}

// forgetCounts drops what single voters have said. What a majority has granted stays, and so does
// everything that this peer has promised (rule V5).
func (l *lock) forgetCounts() {
	l.voter.base, l.voter.claim = max(l.voter.base, l.config.Floor), claim{}
	l.voter.vote.inquired = !l.voter.vote.term.IsZero() // It is not repeated with a lease of the old version.
	l.candidate.ballots, l.candidate.told = nil, false
	if o := &l.owner; o.owns {
		o.support = make([]support, l.seats())
		o.memo.askAnew()
		for i := range o.room.sharerList {
			o.room.sharerList[i].denied = nil
		}
		o.room.callAgain("")
	}
	for i := range l.stays.list {
		l.stays.list[i].granted = make([]algo.Instant, l.seats())
	}
	for _, h := range l.carrier.list {
		h.checked, h.sure = make([]algo.Verdict, l.seats()), make([]bool, l.seats())
		h.support, h.granted = make([]support, l.seats()), make([]algo.Instant, l.seats())
		h.memo.askAnew()
	}
}

// askAnew forgets what the voters have said about the memo.
func (r *register) askAnew() {
	r.set(r.version)
	r.due = 0
}

// meet repeats all questions to a peer that is now in the same version, as over a new link (rule V4).
func (p *Process) meet(i int) {
	if p.voters.contains(i) {
		p.hastenBundles()
	}
	for _, l := range p.concerned(i) {
		l.step(algo.Input{Kind: algo.Contact, From: p.names[i]})
		if p.voters.contains(i) && len(l.stays.list) > 0 {
			l.stays.introduce(i)
			l.step(algo.Input{})
		}
	}
}

// introduce asks a voter to let this peer's sharers stay, however much time they have left. A new
// voter must know them before it votes, since its vote shuts out all others (rule V6).
func (h *stays) introduce(voter int) {
	for _, s := range slices.Clone(h.list) { // This peer's own answers change the list.
		h.upkeep(voter, msg.Stay{Term: s.term, Number: s.number, Share: s.share, Now: h.now}, whyStay)
	}
}

// prolong keeps the stubs for as long as a voter that has missed an end may renew that hold (rule V9).
func (s *stubs) prolong() {
	for i := range s.list {
		s.list[i].Until = max(s.list[i].Until, s.now.Add(2*s.longest()))
	}
}

// unseals reports whether an owner renews early for the sake of the sharers. A new voter shuts out
// those that it does not know while its vote is not renewed, or the owner takes them for gone, and
// they may need it for a majority (rule V6).
func (o *owner) unseals() bool { return o.changing() && !o.room.empty() }
