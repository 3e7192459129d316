package relay

import (
	"slices"
	"strings"
)

// maxNewborn is the most guests with which a new cluster starts at once. All peers have to meet
// for that (rule 7), which takes a link between any two.
const maxNewborn = 16

// mayBeNewborn reports whether this is a cluster whose peers can all meet (rule 7).
func (p *Process) mayBeNewborn() bool {
	return !p.site.Open && p.site.Config == nil && len(p.site.Names)-len(p.site.Voters) <= maxNewborn
}

// meetGuests lets a guest seek those that it has not met, once it has met all voters and is new to
// them. The cluster may be new then.
func (p *Process) meetGuests(met int) {
	isNew := func(i int) bool { return p.site.Peers[i].Stranger }
	if p.site.Votes || !p.site.Voters.Contains(met) || !p.mayBeNewborn() || !isNew(p.site.Me) || !p.site.Voters.All(isNew) || p.site.Meshed() {
		return
	}
	for i, name := range p.site.Names {
		if p.site.Peers[i].Incarnation == 0 && name != "" {
			p.site.ConnectTo(name)
		}
	}
}

// concerned lists by name the locks to which the link to peer i may matter. Links to guests
// come and go all the time, and most locks have nothing to do with them.
func (p *Process) concerned(i int) []*lock {
	if p.site.Voters.Contains(i) || i == p.site.Me {
		return p.sorted()
	}
	var list []*lock
	for _, l := range p.locks {
		served := l.site.Queue.Remembers(p.site.Names[i])
		waits := !l.site.Queue.Empty() || l.candidate.waits() || len(l.hearsay.list) > 0 || !l.owner.room.empty()
		lent := l.voter.View().Involves(i)
		if served || waits || lent {
			list = append(list, l)
		}
	}
	slices.SortFunc(list, func(a, b *lock) int { return strings.Compare(a.site.Name, b.site.Name) })
	return list
}
