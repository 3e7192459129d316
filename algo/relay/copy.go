package relay

import (
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
)

// This file carries the memos from the voters of one version to those of the next (rules V10 and V12
// of docs/algorithms/voters.md).

// copying is a peer's part in that.
type copying struct {
	fetched bool   // It has the memos of a majority of its version on disk.
	endsIn  uint64 // The pending end of a FETCH is about this version.
	wipes   bool   // All memos are about to go from its disk.
}

// copies reports whether this voter still needs the memos of the others.
func (p *Process) copies() bool {
	return p.site.Config != nil && p.site.Votes && !p.fetched && !p.wipes
}

// mustCopy reports whether copyMemos has work that no message brings about. That is so only at a start.
func (p *Process) mustCopy() bool {
	return p.isStale() || p.copies() && len(p.site.Voters) == 1 && !p.damaged && !p.ends && !p.site.Stopped
}

// copyMemos fetches all memos from a majority that is in this version (rule V10). A blank voter
// counts, since it is new: a voter of this version has never lost its disk.
func (p *Process) copyMemos() {
	if p.isStale() {
		p.wipe()
	}
	if !p.copies() || p.site.Stopped || p.ends {
		return
	}
	p.askForMemos(whyCopies)
	if p.site.Voters.Majority(func(v int) bool { return v == p.site.Me || p.sources[v].said != silent }) {
		p.ends, p.endsIn = true, p.site.Version()
		p.promise(p.unknown)
		p.site.Out = append(p.site.Out, algo.Output{Kind: algo.Store})
	}
}

// copied takes note that the fetched memos are on disk. A new voter does not know which memos the
// others have erased, so it probes its links before it trusts them (rule V12).
func (p *Process) copied() {
	p.fetched = p.endsIn == p.site.Version()
	if !p.blank {
		return
	}
	p.round++
	for i := range p.site.Peers {
		if i != p.site.Me && p.site.Peers[i].Incarnation != 0 {
			p.sources[i].suspect = true
			p.site.Tell(i, msg.Probe{Round: p.round}, whyProbe)
		}
	}
}

// isNew reports whether this voter has got its vote by a change, and has not yet got the memos.
func (p *Process) isNew() bool { return p.blank && p.site.Config != nil }

// remembers reports whether the disk has memos, or claims to know that there are none.
func (p *Process) remembers() bool { return !p.blank || len(p.memos.list) > 0 }

// isStale reports whether this peer has kept memos beyond its vote.
func (p *Process) isStale() bool { return p.site.Config != nil && !p.site.Votes && p.remembers() }

// wipe makes this peer blank. A peer without a vote misses removals, so its memos would come back if
// it voted again (rule V12).
func (p *Process) wipe() {
	p.memos, p.blank, p.doomed = memos{}, true, nil
	p.behind, p.damaged = false, false
	if !p.wipes {
		p.wipes = true
		p.site.Out = append(p.site.Out, algo.Output{Kind: algo.Store, Memo: &algo.Memo{Number: algo.Token(p.site.Version()), Erase: true}})
	}
}

// wiped handles a Stored during a wipe. What was stored before the wipe no longer counts.
func (p *Process) wiped(in algo.Input) {
	if in.Lock == "" && in.Memo.Erase {
		p.wipes, p.ends = false, false
	}
}
