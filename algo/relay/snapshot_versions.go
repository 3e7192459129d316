package relay

import (
	"slices"

	"github.com/conchlock/conch/algo"
)

// This file has the majorities of a snapshot whose peers are in different versions.

// isManaged reports whether a peer has left version 0, or has a directory that is not a founder's.
func isManaged(s Seen) bool {
	p := s.Process.(*Process)
	return p.site.Config != nil || p.site.ID != algo.Founder
}

// blocks reports whether a condition holds at one voter of every majority that can still grant
// something. Those are the majorities of any version that a peer is in, as far as their voters have
// not left that version behind.
func (s *snapshot) blocks(is func(observed) bool) bool {
	for i := range s.peers {
		p := s.at(i)
		if slices.ContainsFunc(s.peers[:i], func(q Seen) bool { return q.Process.(*Process).site.Version() == p.site.Version() }) {
			continue
		}
		open := func(k int) bool {
			at := slices.IndexFunc(s.peers, func(v Seen) bool { return v.Process.(*Process).site.Self == p.site.Names[k] })
			v := s.at(at)
			v.offers = p.site.Floor()
			return v.casts(p.Process) && !is(v)
		}
		if p.site.Voters.Majority(open) {
			return false
		}
	}
	return true
}

// casts reports whether this voter of q's version can still answer in it.
func (p observed) casts(q *Process) bool {
	if q.site.Config == nil {
		return p.site.Config == nil && p.site.Votes
	}
	return p.site.Version() <= q.site.Version() && q.site.Config.HasVote(p.site.Self, p.site.ID)
}

// countsOn reports whether p can count a promise of voter v. Once v is two versions ahead, the leases
// of p's version are over, whatever single voters have said.
func (p observed) countsOn(v observed) bool {
	return p.site.Voters.Contains(p.site.Index(v.site.Self)) && v.site.Votes && v.site.Version() <= p.site.Version()+1
}
