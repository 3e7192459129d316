package relay

import "github.com/conchlock/conch/algo"

// The methods in this file answer questions. They change no state.

// Abstains says until when this peer grants nothing.
func (p *Process) Abstains() algo.Instant {
	if !p.site.Votes {
		return 0
	}
	return p.abstains
}

// Voteless reports whether another peer has said, on its present link, that it casts no vote.
func (p *Process) Voteless(peer algo.PeerName) bool {
	i := p.site.Index(peer)
	return i >= 0 && p.site.Peers[i].Voteless
}

// Lent says to whom this voter has lent its vote for a lock, a candidate or whoever had
// the token last, and until when; empty if to nobody.
func (p *Process) Lent(lock string) (algo.PeerName, algo.Instant) {
	l := p.locks[lock]
	if l == nil || l.voter.vote.term.IsZero() || l.voter.vote.owner < 0 {
		return "", 0
	}
	return p.site.Names[l.voter.vote.owner], l.voter.vote.expiry
}

// Lends lists the locks for which it has lent its vote, in no order.
func (p *Process) Lends() []string {
	var list []string
	for name, l := range p.locks {
		if !l.voter.vote.term.IsZero() {
			list = append(list, name)
		}
	}
	return list
}

// WaitsFor implements algo.Process.
func (p *Process) WaitsFor(name string) []algo.PeerName {
	l := p.locks[name]
	if l == nil || !l.candidate.waits() {
		return nil
	}
	return l.waitsFor()
}

// Asks returns the stamp of this peer's open request for a lock, which gives its place in line.
// It is zero if there is none.
func (p *Process) Asks(lock string) algo.Stamp {
	if l := p.locks[lock]; l != nil {
		return l.candidate.own
	}
	return algo.Stamp{}
}

// register returns the register of the hold that has the whole lock here, or the owner's.
func (l *lock) register() (r *register, needed bool) {
	for _, h := range l.carrier.list {
		if h.hasTerm && h.phase >= issuing {
			return &h.memo, h.needsMemo()
		}
	}
	return &l.owner.memo, l.owner.needsMemo()
}

// Memo implements algo.Rememberer.
func (p *Process) Memo(name string) algo.Memo {
	m := p.memos.get(name)
	if l := p.locks[name]; l != nil {
		if r, _ := l.register(); r.value.Number > m.Number {
			return r.value
		}
	}
	return m
}

// Stock describes the memos that this peer keeps. It is zero for a peer without a vote.
func (p *Process) Stock() algo.Stock {
	if !p.site.Votes {
		return algo.Stock{}
	}
	return algo.Stock{Used: p.memos.size, Limit: memosMax, Blank: p.blank, Damaged: p.damaged, Failing: p.failing}
}

// MemoWaitsFor implements algo.Rememberer.
func (p *Process) MemoWaitsFor(name string) []algo.PeerName {
	if l := p.locks[name]; l != nil {
		if r, needed := l.register(); needed {
			return p.site.OtherVoters(r.needs)
		}
	}
	return nil
}
