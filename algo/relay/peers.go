package relay

import (
	"cmp"
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
	"github.com/conchlock/conch/algo/relay/internal/site"
)

// link is what another peer has told this one about no single lock, and no role keeps.
type link struct {
	newborn []msg.Life // to whom it has said to be newborn; nil if to nobody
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

// leave forgets a peer without a vote that is taken for gone. Nothing of what it
// was lent ends by that (rule 19): the news may be false.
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

// tellNewborn says to everybody to whom this peer is newborn, when that has
// changed because peer i has a new incarnation; else only to i.
func (p *Process) tellNewborn(i int, again bool) {
	to := p.newborn()
	if to == nil {
		return
	}
	for j := range p.site.Peers {
		if j != p.site.Me && (j == i || !again) {
			p.site.Out = append(p.site.Out, algo.Output{Kind: algo.Send, To: p.site.Names[j], Message: msg.Newborn{To: to}, Upkeep: true, Why: whyNewborn})
		}
	}
}

// newborn lists the present incarnations of all peers, if none of them has known
// an earlier incarnation of this one, and the last one did not crash; else nil. In an
// open cluster nobody can say so of all peers.
func (p *Process) newborn() []msg.Life {
	if !p.mayBeNewborn() {
		return nil // somebody who is not known here may have relied on it
	}
	to := make([]msg.Life, len(p.site.Peers))
	for i, o := range p.site.Peers {
		if !o.Stranger {
			return nil
		}
		to[i] = msg.Life{Peer: p.site.Names[i], Incarnation: o.Incarnation}
	}
	slices.SortFunc(to, func(a, b msg.Life) int { return cmp.Compare(a.Peer, b.Peer) })
	return to
}

// begin ends the abstention of a voter on which nobody relies (rule 7): these
// incarnations of all peers are all newborn to each other. Why that is enough is
// in section 7; that they say so of the same incarnations is needed.
func (p *Process) begin() {
	if p.lender.Abstains() <= p.site.Now {
		return
	}
	to := p.newborn()
	if to == nil {
		return
	}
	for i, o := range p.links {
		if i != p.site.Me && !slices.Equal(o.newborn, to) {
			return
		}
	}
	p.lender.StopAbstaining()
	for _, l := range p.sorted() {
		l.step(algo.Input{})
	}
}
