package relay

import (
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
	"github.com/conchlock/conch/algo/relay/internal/site"
)

// sayFarewell vouches for all sharers of this incarnation but those that it has let go (rule 33).
func (p *Process) sayFarewell() {
	if !p.shared {
		return
	}
	m := msg.Farewell{Doubt: p.doubted}
	for _, l := range p.locks {
		m.Doubt = max(m.Doubt, l.stays.doubt)
	}
	for i, o := range p.site.Peers {
		if i != p.site.Me && o.Up && !o.Legacy {
			p.site.Tell(i, m, whyFarewell)
		}
	}
}

// receiveFarewell strikes a peer's sharers from all lists, and keeps them off those that are
// still on their way.
func (p *Process) receiveFarewell(from int, m msg.Farewell) {
	p.site.NoteFarewell(from, m)
	var changed []string
	for name, l := range p.locks {
		if l.voter.RemoveDeparted() {
			changed = append(changed, name)
		}
		for _, list := range [...]*site.Sharers{&l.owner.room.Sharers, &l.candidate.sharers} {
			if list.RemoveDeparted(&p.site) {
				changed = append(changed, name)
			}
		}
	}
	slices.Sort(changed) // so that a run can be repeated
	for _, name := range slices.Compact(changed) {
		p.locks[name].step(algo.Input{})
	}
}

// release sends RELEASE to the voters that understand it, and asks them to pass it on to those
// that are out of reach. Otherwise these would keep their votes for a lock that is free.
func (s *scope) release(m msg.Release, o algo.Output) {
	for _, v := range s.site.Voters {
		if !s.site.Peers[v].Up && msg.MoveOf(m.Ticket) == 0 { // Only its carrier can release a hold that has moved.
			m.Unreached = append(m.Unreached, msg.Life{Peer: s.site.Names[v], Incarnation: s.site.Peers[v].Incarnation})
		}
	}
	o.Message = m
	for _, v := range s.site.Voters {
		if len(m.Inside) == 0 || !s.site.Peers[v].Legacy {
			s.site.Post(v, o)
		}
	}
}

// mayShutOut reports whether a winner renews at once for the sake of the sharers. Until then a voter
// that does not know them lets none stay (rule 31), and they may need it while another one is down.
func (o *owner) mayShutOut() bool {
	renewed := func(v int) bool { return o.support[v].Got != 0 }
	return !o.room.empty() && o.term == o.candidate.won && !o.site.Voters.All(o.site.Reaches) && !o.site.Voters.Majority(renewed)
}
