package relay

import (
	"slices"
	"strings"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
)

// Peers without a vote, the guests, have lasting links only to the voters (rules 55 to 57).
// This file says who is told what. The voters' part is in usher.go, and the guests' part in
// hearsay.go. All of it only says who waits, who has the token and who has left, so it adds
// nothing to the argument for safety.

// maxNewborn is the most guests with which a new cluster starts at once. All peers have to meet
// for that (rule 7), which takes a link between any two.
const maxNewborn = 16

// hears reports whether peer i is sent every request (rule 55).
func (p *Process) hears(i int) bool {
	return p.voters.contains(i) || p.peers[i].legacy || p.meshed()
}

// meshed reports whether all peers are linked to each other, because a voter is a legacy peer and
// passes nothing on.
func (p *Process) meshed() bool { return !p.voters.all(func(v int) bool { return !p.peers[v].legacy }) }

// isGuest reports whether peer i is within reach and relies on the voters to pass messages on.
func (p *Process) isGuest(i int) bool {
	return i >= 0 && i != p.me && !p.voters.contains(i) && !p.peers[i].legacy && p.reaches(i)
}

// hasGuests reports whether there may be peers without a vote.
func (p *Process) hasGuests() bool { return p.open || len(p.names) > len(p.voters) }

// tellVoters sends a message to the voters within reach that understand it. It reports whether
// there is one.
func (s *scope) tellVoters(o algo.Output) (told bool) {
	for _, v := range s.voters {
		if s.reaches(v) && !s.peers[v].legacy {
			s.post(v, o)
			told = true
		}
	}
	return told
}

// spares reports whether a message is left out because its receiver has been out of reach for a
// TTL (rule 55). Such messages would pile up for a dead peer. One that comes back is told of the
// open requests, and what these messages would end, ends by its clock.
func (p *Process) spares(to int, m algo.Message) bool {
	if o := &p.peers[to]; o.up || p.now < o.lost.Add(p.ttl) {
		return false
	}
	switch m := m.(type) {
	case msg.Request, msg.Cancel, msg.Release:
		return true
	case msg.Check:
		return m.Revoke
	}
	return false
}

// connectTo asks for a link to another guest.
func (p *Process) connectTo(name algo.PeerName) {
	p.out = append(p.out, algo.Output{Kind: algo.Connect, To: name})
}

// mayBeNewborn reports whether this is a cluster whose peers can all meet (rule 7).
func (p *Process) mayBeNewborn() bool {
	return !p.open && p.config == nil && len(p.names)-len(p.voters) <= maxNewborn
}

// meetGuests lets a guest seek those that it has not met, once it has met all voters and is new to
// them. The cluster may be new then.
func (p *Process) meetGuests(met int) {
	isNew := func(i int) bool { return p.peers[i].stranger }
	if p.votes || !p.voters.contains(met) || !p.mayBeNewborn() || !isNew(p.me) || !p.voters.all(isNew) || p.meshed() {
		return
	}
	for i, name := range p.names {
		if p.peers[i].incarnation == 0 && name != "" {
			p.connectTo(name)
		}
	}
}

// concerned lists by name the locks to which the link to peer i may matter. Links to guests
// come and go all the time, and most locks have nothing to do with them.
func (p *Process) concerned(i int) []*lock {
	if p.voters.contains(i) || i == p.me {
		return p.sorted()
	}
	var list []*lock
	for _, l := range p.locks {
		v := &l.voter
		_, served := l.queue.servedAt(p.names[i])
		waits := !l.queue.empty() || l.candidate.waits() || len(l.hearsay.list) > 0 || !l.owner.room.empty()
		lent := v.vote.owner == i || v.vote.term.Peer == p.names[i] || v.claim.from == i
		if served || waits || lent {
			list = append(list, l)
		}
	}
	slices.SortFunc(list, func(a, b *lock) int { return strings.Compare(a.name, b.name) })
	return list
}

// receiveStar handles the messages of rules 56 and 57.
func (l *lock) receiveStar(from int, m algo.Message) {
	switch m := m.(type) {
	case msg.Next:
		l.hearsay.add(from, m)
	case msg.Behind:
		l.candidate.receiveBehind(from, m)
	case msg.Took:
		l.voter.receiveTook(from, m)
	case msg.Call:
		l.voter.receiveCall(from, m)
	case msg.Cancel:
		l.passCancel(from, m)
	case msg.Left, msg.Stays:
		l.voter.passAnswer(from, m)
	}
}
