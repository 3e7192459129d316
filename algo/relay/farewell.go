package relay

import (
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
)

// sayFarewell vouches for all sharers of this incarnation but those that it has let go (rule 33).
func (p *Process) sayFarewell() {
	if !p.shared {
		return
	}
	m := msg.Farewell{Doubt: p.common.Doubt()}
	for _, l := range p.locks {
		m.Doubt = max(m.Doubt, l.holder.View().Doubt())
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
		if atVoter, atHolder := l.voter.RemoveDeparted(), l.holder.RemoveDeparted(); atVoter || atHolder {
			changed = append(changed, name)
		}
	}
	slices.Sort(changed) // so that a run can be repeated
	for _, name := range changed {
		p.locks[name].step(algo.Input{})
	}
}
