package relay

import (
	"slices"

	"github.com/conchlock/conch/algo"
)

// This file has the majorities of a snapshot whose peers are in different versions.

// isManaged reports whether a peer has left version 0, or has a directory that is not a founder's.
func isManaged(s Seen) bool {
	p := s.Process.(*Process)
	return p.config != nil || p.id != algo.Founder
}

// blocks reports whether a condition holds at one voter of every majority that can still grant
// something. Those are the majorities of any version that a peer is in, as far as their voters have
// not left that version behind.
func (s *snapshot) blocks(is func(site) bool) bool {
	for i := range s.peers {
		p := s.site(i)
		if slices.ContainsFunc(s.peers[:i], func(q Seen) bool { return q.Process.(*Process).current() == p.current() }) {
			continue
		}
		open := func(k int) bool {
			at := slices.IndexFunc(s.peers, func(v Seen) bool { return v.Process.(*Process).self == p.names[k] })
			v := s.site(at)
			v.offers = p.offered()
			return v.casts(p.Process) && !is(v)
		}
		if p.voters.majority(open) {
			return false
		}
	}
	return true
}

// offered returns the floor of this peer's version.
func (p *Process) offered() algo.Token {
	if p.config == nil {
		return 0
	}
	return p.config.Floor
}

// casts reports whether this voter of q's version can still answer in it.
func (p site) casts(q *Process) bool {
	if q.config == nil {
		return p.config == nil && p.votes
	}
	return p.current() <= q.current() && q.config.HasVote(p.self, p.id)
}

// countsOn reports whether p can count a promise of voter v. Once v is two versions ahead, the leases
// of p's version are over, whatever single voters have said.
func (p site) countsOn(v site) bool {
	return p.voters.contains(p.index(v.self)) && v.votes && v.current() <= p.current()+1
}
