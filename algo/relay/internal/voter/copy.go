package voter

import (
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
)

// This file carries the memos from the voters of one version to those of the next. Majorities meet
// only if their versions follow each other, so a memo would be lost after two changes unless every
// voter fetched all memos in each version (rules V10 and V12).

// copying is a peer's part in that.
type copying struct {
	fetched bool   // It has the memos of a majority of its version on disk.
	endsIn  uint64 // The pending end of a FETCH is about this version.
	wipes   bool   // All memos are about to go from its disk.
}

// Adopt follows the site into a new version. voted says whether the peer had a vote before.
func (s *Store) Adopt(voted bool) {
	s.fetched = false
	if voted && !s.site.Votes || !voted && s.remembers() { // A former voter may have Stores under way.
		s.wipe()
	}
}

// Settled reports whether the memos are ready for the next version: a voter has fetched them, and a
// peer without a vote has none. In version 0, such a peer may have memos from before an offline
// change of the voters, and does not wipe them (rule V12).
func (s *Store) Settled() bool {
	if s.site.Votes {
		return !s.wipes && !s.blank && !s.copies()
	}
	return !s.wipes && !s.isStale() && len(s.memos.list) == 0
}

// copies reports whether this voter still needs the memos of the others.
func (s *Store) copies() bool {
	return s.site.Config != nil && s.site.Votes && !s.fetched && !s.wipes
}

// mustCopy reports whether copyMemos has work that no message brings about. That is so only at a start.
func (s *Store) mustCopy() bool {
	return s.isStale() || s.copies() && len(s.site.Voters) == 1 && !s.damaged && !s.ends && !s.site.Stopped
}

// copyMemos fetches all memos from a majority that is in this version (rule V10). A blank voter
// counts if it is new, and not if it has dropped a damaged memo. No voter of this version has lost its disk.
func (s *Store) copyMemos() {
	if s.isStale() {
		s.wipe()
	}
	if !s.copies() || s.site.Stopped || s.ends {
		return
	}
	s.askForMemos(whyCopies)
	counts := func(v int) bool { return v == s.site.Me || s.sources[v].said != silent && !s.sources[v].damaged }
	if s.site.Voters.Majority(counts) {
		s.ends, s.endsIn = true, s.site.Version()
		s.lender.promise(s.lender.unknown)
		s.site.Out = append(s.site.Out, algo.Output{Kind: algo.Store})
	}
}

// copied takes note that the fetched memos are on disk. A new voter does not know which memos the
// others have erased, so it probes its links before it trusts them (rule V12).
func (s *Store) copied() {
	s.fetched = s.endsIn == s.site.Version()
	if !s.blank {
		return
	}
	s.round++
	for i := range s.site.Peers {
		if i != s.site.Me && s.site.Peers[i].Incarnation != 0 {
			s.sources[i].suspect = true
			s.site.Tell(i, msg.Probe{Round: s.round}, whyProbe)
		}
	}
}

// isNew reports whether this voter has got its vote by a change, and has not yet got the memos.
func (s *Store) isNew() bool { return s.blank && s.site.Config != nil }

// remembers reports whether the disk has memos, or claims to know that there are none.
func (s *Store) remembers() bool { return !s.blank || len(s.memos.list) > 0 }

// isStale reports whether this peer has kept memos beyond its vote.
func (s *Store) isStale() bool { return s.site.Config != nil && !s.site.Votes && s.remembers() }

// wipe makes this peer blank. A peer without a vote misses removals, so its memos would come back if
// it voted again (rule V12).
func (s *Store) wipe() {
	s.memos, s.blank, s.doomed = memos{}, true, nil
	s.behind, s.damaged = false, false
	if !s.wipes {
		s.wipes = true
		s.site.Out = append(s.site.Out, algo.Output{Kind: algo.Store, Memo: &algo.Memo{Number: algo.Token(s.site.Version()), Erase: true}})
	}
}

// wiped handles a Stored during a wipe. What was stored before the wipe no longer counts.
func (s *Store) wiped(in algo.Input) {
	if in.Lock == "" && in.Memo.Erase {
		s.wipes, s.ends = false, false
	}
}
