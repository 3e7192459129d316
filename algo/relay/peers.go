package relay

import (
	"slices"
	"strings"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
	"github.com/conchlock/conch/algo/relay/internal/site"
)

// link is what another peer has told this one about no single lock, and no role keeps.
type link struct {
	newborn []msg.Life // to whom it has said to be newborn; nil if to nobody
	up      bool       // as the runtime has said; unlike site.Peer.Up, FAREWELL does not change it
	awaited bool       // This peer has stopped, and waits for the echo of its last PROBE.
	bundleLink
}

// link takes note of what happened to the link to a peer.
func (p *Process) link(in algo.Input) {
	i, restarted := p.site.Link(&in)
	if i < 0 {
		return
	}
	if in.Kind == algo.Contact {
		p.contact(i, restarted)
	}

	// A link that comes up during a stop needs the handshake, too. One that is down brings no echo.
	p.links[i].up, p.links[i].awaited = in.Kind != algo.Down, false
	if p.site.Stopped {
		p.sayFarewell(i, p.common.Farewell())
	}

	if p.site.Peers[i].Up && p.site.Voters.Contains(i) {
		p.hastenBundles()
	}
	for _, l := range p.concerned(i) {
		if restarted {
			l.dropOld(i) // before a vote or a claim of it is granted
		}
		l.step(in)
	}
}

// contact begins a new link to peer i. What was said on the last one may have been lost.
func (p *Process) contact(i int, restarted bool) {
	p.addLinks()
	if restarted {
		p.links[i].newborn = nil
	}
	p.links[i].bundleLink = bundleLink{}
	p.store.Contact(i)
	p.greet(i)
	if restarted {
		p.site.EndAbsence(i)
	}
	p.tellNewborn(i, !restarted)
	p.meetGuests(i)
	p.begin()
}

// addLinks makes room for the peers that have just got an index.
func (p *Process) addLinks() {
	for len(p.links) < len(p.site.Peers) {
		p.links = append(p.links, link{})
	}
	p.store.Grow()
}

// forgetPeer forgets the contact with a peer, so that nothing is sent to it.
func (p *Process) forgetPeer(i int) {
	p.site.Peers[i], p.links[i] = site.Peer{}, link{}
	p.store.Leave(i)
}

// leave forgets a peer without a vote that is reported gone. Nothing that was lent to it ends by
// that, since the news may be false (rule 19).
func (p *Process) leave(in algo.Input) {
	i := p.site.Index(in.From)
	if i < 0 || i == p.site.Me || p.site.Voters.Contains(i) {
		return
	}
	p.forgetPeer(i) // so that nothing is sent to it
	for _, l := range p.concerned(i) {
		l.dropOld(i)
		l.step(in)
	}
	p.site.Rename("", i)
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
		waits := !l.site.Queue.Empty() || l.holder.View().MayNeedGuests()
		lent := l.voter.View().Involves(i)
		if served || waits || lent {
			list = append(list, l)
		}
	}
	slices.SortFunc(list, func(a, b *lock) int { return strings.Compare(a.site.Name, b.site.Name) })
	return list
}
