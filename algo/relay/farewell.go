package relay

import (
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
)

// This file lets a peer go without keeping others out (rule 54). It may have the token that
// sharers rely on, and lists may name its own sharers, which have left without a word.

// farewells is what a process keeps for that.
type farewells struct {
	shared   bool       // A list may name this incarnation.
	departed []departed // never changed, but replaced
}

// departed is a FAREWELL as it arrived.
type departed struct {
	msg.Life
	doubt algo.Token
	until algo.Instant // It is kept at least until then, when its sharers have no time left.
}

// sayFarewell vouches for all sharers of this incarnation but those that it has let go (rule 33).
func (p *Process) sayFarewell() {
	if !p.shared {
		return
	}
	m := msg.Farewell{Doubt: p.doubted}
	for _, l := range p.locks {
		m.Doubt = max(m.Doubt, l.stays.doubt)
	}
	for i, o := range p.peers {
		if i != p.me && o.up && !o.legacy {
			p.tell(i, m, whyFarewell)
		}
	}
}

// receiveFarewell strikes a peer's sharers from all lists, and keeps them off those that are
// still on their way.
func (p *Process) receiveFarewell(from int, m msg.Farewell) {
	kept := slices.DeleteFunc(slices.Clone(p.departed), func(d departed) bool { return d.until <= p.now })
	p.departed = append(kept, departed{msg.Life{Peer: p.names[from], Incarnation: p.peers[from].incarnation}, m.Doubt, p.now.Add(2 * p.longest())})
	var changed []string
	for name, l := range p.locks {
		for _, list := range [...]*sharerList{&l.owner.room.sharerList, &l.voter.ledger.sharerList, &l.candidate.sharers} {
			before := len(*list)
			*list = slices.DeleteFunc(*list, func(s sharer) bool { return p.hasDeparted(s.Peer, s.Incarnation, s.Number) })
			if len(*list) < before {
				changed = append(changed, name)
			}
		}
	}
	slices.Sort(changed) // so that a run can be repeated
	for _, name := range slices.Compact(changed) {
		p.locks[name].step(algo.Input{})
	}
}

// hasDeparted reports whether a FAREWELL has said that a sharer is out.
func (p *Process) hasDeparted(peer algo.PeerName, incarnation algo.Incarnation, number algo.Token) bool {
	return slices.ContainsFunc(p.departed, func(d departed) bool {
		return d.Life == msg.Life{Peer: peer, Incarnation: incarnation} && number > d.doubt
	})
}

func (f *farewells) append(e *encoder) {
	e.flags(f.shared)
	e.numbers(int64(len(f.departed)))
	for _, d := range f.departed {
		e.text(string(d.Peer))
		e.numbers(int64(d.Incarnation), int64(d.doubt), int64(d.until))
	}
}

// release sends RELEASE to the voters that understand it, and asks them to pass it on to those
// that are out of reach. Otherwise these would keep their votes for a lock that is free.
func (s *scope) release(m msg.Release, o algo.Output) {
	for _, v := range s.voters {
		if !s.peers[v].up && msg.MoveOf(m.Ticket) == 0 { // Only its carrier can release a hold that has moved.
			m.Unreached = append(m.Unreached, msg.Life{Peer: s.names[v], Incarnation: s.peers[v].incarnation})
		}
	}
	o.Message = m
	for _, v := range s.voters {
		if len(m.Inside) == 0 || !s.peers[v].legacy {
			s.post(v, o)
		}
	}
}

// passRelease passes a RELEASE on to the voters that its sender does not reach.
func (v *voter) passRelease(m msg.Release, unreached []msg.Life) {
	for _, l := range unreached {
		if to := v.index(l.Peer); to >= 0 && to != v.me && v.reaches(to) && (len(m.Inside) == 0 || !v.peers[to].legacy) {
			v.upkeep(to, m, whyPassesOn)
		}
	}
}

// mayShutOut reports whether a winner renews at once for the sake of the sharers. Until then a voter
// that does not know them lets none stay (rule 31), and they may need it while another one is down.
func (o *owner) mayShutOut() bool {
	renewed := func(v int) bool { return o.support[v].got != 0 }
	return !o.room.empty() && o.term == o.candidate.won && !o.voters.all(o.reaches) && !o.voters.majority(renewed)
}
