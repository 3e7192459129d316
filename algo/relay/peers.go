package relay

import (
	"cmp"
	"maps"
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
)

// peer is what this peer knows of another.
type peer struct {
	incarnation algo.Incarnation // 0: no contact yet
	version     uint64           // of the configuration, as it has said on this link
	voteless    bool             // it has said that it casts no vote in that version
	up          bool
	lost        algo.Instant // when its link went down; 0 while it is up
	stranger    bool         // it knew no earlier incarnation of this peer; of itself: its last one did not crash
	forgets     bool         // its version keeps no memos
	noTickets   bool         // its version has no tickets
	noDrops     bool         // its version erases no memos
	legacy      bool         // it speaks a version of the link protocol below 5
	probed      uint64       // the latest round in which it has answered a PROBE (rule 52)
	newborn     []msg.Life   // to whom it has said to be newborn (rule 7); nil: to nobody
	source
	bundleLink
}

// index returns the place of a peer in names, or -1.
func (p *Process) index(name algo.PeerName) int {
	if i, known := p.places[name]; known {
		return i
	}
	return -1
}

// votersFirst sorts names in place, and puts the voters before the others.
func votersFirst(names, voters []algo.PeerName) []algo.PeerName {
	rank := func(name algo.PeerName) int {
		if slices.Contains(voters, name) {
			return 0
		}
		return 1
	}
	slices.SortFunc(names, func(a, b algo.PeerName) int { return cmp.Or(rank(a)-rank(b), cmp.Compare(a, b)) })
	return names
}

// seats returns the length of a list that has a place for each voter's index. Voters come
// first, so such lists stay short however many other peers there are.
func (p *Process) seats() int { return slices.Max(p.voters) + 1 }

// reaches reports whether the link to a peer is up, and the two are in the same version (rule V4).
func (p *Process) reaches(i int) bool { return p.peers[i].up && p.agrees(i) }

// gone says that a request is an earlier incarnation's.
func (p *Process) gone(s algo.Stamp) bool {
	i := p.index(s.Peer)
	if i < 0 {
		return !p.open // else somebody whom only voters have found yet
	}
	return s.Incarnation < p.peers[i].incarnation
}

// link takes note of what happened to the link to a peer.
func (p *Process) link(in algo.Input) {
	i := p.index(in.From)
	if i < 0 && in.Kind == algo.Contact && p.open {
		i = p.join(in.From)
	}
	if i < 0 || i == p.me {
		return
	}
	who := &p.peers[i]
	if who.up, who.lost = in.Kind != algo.Down, 0; !who.up {
		who.lost = p.now
	}
	again := who.incarnation == in.Incarnation
	if in.Kind == algo.Contact {
		if !again {
			who.newborn = nil
		}
		who.incarnation, who.stranger = in.Incarnation, !in.KnewMe
		who.forgets, who.noTickets, who.source = in.Forgets, in.Forgets || in.NoTickets, source{}
		who.noDrops, who.legacy = in.Forgets || in.NoDrops, in.Legacy
		who.bundleLink = bundleLink{}
		who.version, who.voteless = 0, false
		p.greet(i)
		p.again = false // what it says now may be news to the others
		p.tellNewborn(i, again)
		p.meetGuests(i)
		p.begin()
	}
	if who.up && p.voters.contains(i) {
		p.hastenBundles()
	}
	for _, l := range p.concerned(i) {
		if in.Kind == algo.Contact && !again {
			l.dropOld(i) // before a vote or a claim of it is granted
		}
		l.step(in)
	}
}

// join gives a peer without a vote a place, one that was left if there is one.
func (p *Process) join(name algo.PeerName) int {
	i := slices.Index(p.names, "")
	if i < 0 {
		i = len(p.names)
		p.names = append(slices.Clip(p.names), "") // clones share it
		p.peers = append(p.peers, peer{})
	}
	p.place(name, i)
	return i
}

// leave forgets a peer without a vote that is taken for gone. Nothing of what it
// was lent ends by that (rule 19): the news may be false.
func (p *Process) leave(in algo.Input) {
	i := p.index(in.From)
	if i < 0 || i == p.me || p.voters.contains(i) {
		return
	}
	p.peers[i] = peer{} // so that nothing is sent to it
	for _, l := range p.concerned(i) {
		l.dropOld(i)
		l.step(in)
	}
	p.place("", i)
}

// place writes a name into a place, or takes it out. What clones share is replaced.
func (p *Process) place(name algo.PeerName, i int) {
	p.names, p.places = slices.Clone(p.names), maps.Clone(p.places)
	delete(p.places, p.names[i])
	if p.names[i] = name; name != "" {
		p.places[name] = i
	}
}

// tellNewborn says to everybody to whom this peer is newborn, when that has
// changed because peer i has a new incarnation; else only to i.
func (p *Process) tellNewborn(i int, again bool) {
	to := p.newborn()
	if to == nil {
		return
	}
	for j := range p.peers {
		if j != p.me && (j == i || !again) {
			p.out = append(p.out, algo.Output{Kind: algo.Send, To: p.names[j], Message: msg.Newborn{To: to}, Upkeep: true, Why: whyNewborn})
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
	to := make([]msg.Life, len(p.peers))
	for i, o := range p.peers {
		if !o.stranger {
			return nil
		}
		to[i] = msg.Life{Peer: p.names[i], Incarnation: o.incarnation}
	}
	slices.SortFunc(to, func(a, b msg.Life) int { return cmp.Compare(a.Peer, b.Peer) })
	return to
}

// begin ends the abstention of a voter on which nobody relies (rule 7): these
// incarnations of all peers are all newborn to each other. Why that is enough is
// in section 7; that they say so of the same incarnations is needed.
func (p *Process) begin() {
	if p.abstains <= p.now {
		return
	}
	to := p.newborn()
	if to == nil {
		return
	}
	for i, o := range p.peers {
		if i != p.me && !slices.Equal(o.newborn, to) {
			return
		}
	}
	p.abstains, p.unknown = p.now, 0
	for _, l := range p.sorted() {
		l.step(algo.Input{})
	}
}
