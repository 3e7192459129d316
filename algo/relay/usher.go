package relay

import (
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
)

// This file is a voter's part in rules 56 and 57. It hears all requests and reaches all peers,
// so it tells each guest in line who comes next.

// seat is what a voter notes with a request for that.
type seat struct {
	since algo.Instant // when the request first came
	told  int          // the guest to which it was passed on since it last came, plus one
	early bool         // BEHIND was sent for it, and has not been answered
}

// usher passes each request on to the guest that is before it in line, once each time that it
// arrives or that guest changes. The line begins with the peer that has the token.
func (v *voter) usher() {
	if !v.votes || !v.hasGuests() {
		return
	}
	before := -1
	if !v.vote.term.IsZero() {
		before = v.vote.owner
	}
	for k := range v.queue.waiting {
		w := &v.queue.waiting[k]
		if w.early || w.stamp == v.vote.term || !v.reaches(w.peer) {
			continue
		}
		if before != w.peer && w.told != before+1 && v.isGuest(before) {
			w.told = before + 1
			v.post(before, algo.Output{
				Message: msg.Next{Request: w.message(), Now: v.now}, Upkeep: w.since != w.got, Why: algo.Reason{Text: whyNext, About: w.stamp},
			})
		}
		before = w.peer
	}
}

// greet answers BEHIND to a guest's new request if it would overtake one that has come clearly
// earlier. A guest hears few messages, so its Lamport clock lags.
func (v *voter) greet(from int) {
	k := v.queue.find(from)
	if k < 0 || !v.votes || !v.isGuest(from) {
		return
	}
	w := &v.queue.waiting[k]
	earlier := func(o request) bool { return o.stamp != v.vote.term && v.now.Sub(o.since) >= v.ttl/256 }
	if slices.ContainsFunc(v.queue.waiting[k+1:], earlier) {
		w.early = true
		v.upkeep(from, msg.Behind{Stamp: w.stamp}, whyBehind)
	}
}

// Involved lists the peers that may hold or want a lock, as far as this voter knows, in no order.
// A sharer in its first lease is known only by its request.
func (p *Process) Involved(lock string) (list []algo.PeerName) {
	l := p.locks[lock]
	if l == nil {
		return nil
	}
	if to, _ := p.Lent(lock); to != "" {
		list = append(list, to)
	}
	for _, w := range l.queue.waiting {
		list = append(list, w.stamp.Peer)
	}
	for _, s := range l.queue.served {
		list = append(list, s.Peer)
	}
	for _, s := range l.voter.ledger.sharerList {
		list = append(list, s.Peer)
	}
	return list
}

// receiveTook notes where the token is. Reports of successive owners may overtake each other, so
// the number decides. The sender's own request is forgotten, as by a peer that passes the token on.
func (v *voter) receiveTook(from int, m msg.Took) {
	v.queue.serve(m.Served...)
	v.queue.remove(from)
	if v.vote.term == m.Term && m.Number > v.vote.took {
		v.vote.owner, v.vote.took = from, m.Number
	}
}

// passCancel lets a CANCEL follow its request: from the voter to a guest, which takes the request
// for ended.
func (l *lock) passCancel(from int, m msg.Cancel) {
	switch w := l.queue.of(from); {
	case w.stamp == m.Stamp && l.isGuest(w.told-1):
		l.upkeep(w.told-1, m, whyForward)
	case m.Stamp.Peer != l.names[from] && l.voters.contains(from):
		l.queue.serve(m.Stamp)
	}
}

// receiveCall passes a WAIT on to the incarnation whose hold it is about, and to no other. It answers
// for one that has said FAREWELL.
func (v *voter) receiveCall(from int, m msg.Call) {
	if v.hasDeparted(m.Peer, m.Wait.Incarnation, m.Wait.Number) {
		v.send(from, msg.Left{Number: m.Wait.Number}, whyForward)
	} else if to := v.index(m.Peer); v.mayCall(to, m.Wait.Incarnation) {
		v.send(to, m.Wait, whyForward)
	}
}

// passAnswer passes a sharer's LEFT or STAYS on to the guest that has the token.
func (v *voter) passAnswer(from int, m algo.Message) {
	if to := v.vote.owner; !v.vote.term.IsZero() && to != from && v.isGuest(to) {
		v.send(to, m, whyForward)
	}
}
