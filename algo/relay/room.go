package relay

import (
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
)

// room is the owner's list of the sharers that may be inside (rules 28, 29 and 32). It
// travels with the token.
type room struct {
	*scope
	sharerList
	roll algo.Time // when the roll call began that is under way (rule 53); 0: none is
}

// isOut reports that a sharer has no time left, and that a majority of voters has said so
// since then: it may have renewed there. The word of a voter counts as long as its vote lasts,
// since it may let the sharer stay again after that (rule 32).
func (r *room) isOut(s sharer) bool {
	return s.Until <= r.now && r.voters.majority(func(v int) bool { return s.denied != nil && s.denied[v] > r.now })
}

// sweep forgets the sharers that are out.
func (r *room) sweep() { r.sharerList = slices.DeleteFunc(r.sharerList, r.isOut) }

func (r *room) empty() bool { return len(r.sharerList) == 0 }

// taken returns the number of parts that the sharers take together.
func (r *room) taken() (parts uint64) {
	for i := range r.sharerList {
		parts += uint64(r.sharerList[i].Share.Take)
	}
	return parts
}

// fits reports whether there is room for a share (rule 28). The whole lock fits only into
// an empty room.
func (r *room) fits(wants algo.Share) bool {
	if r.empty() {
		return true
	}
	if slices.ContainsFunc(r.sharerList, func(s sharer) bool { return s.Share.Of != wants.Of }) {
		return false
	}
	return r.taken()+uint64(wants.Take) <= uint64(wants.Of) && len(r.sharerList) < maxInside
}

// call asks a sharer, once, to say when it leaves (rule 29). It reports whether it has. A guest
// that does not reach the sharer asks through the voters (rule 57).
func (r *room) call(number algo.Token, wants algo.Share) bool {
	s := r.find(number)
	if s == nil || s.called {
		return false
	}
	m := msg.Wait{Number: s.Number, Incarnation: s.Incarnation, Share: wants, Roll: r.roll}
	if to := r.index(s.Peer); r.mayCall(to, s.Incarnation) {
		s.called = true
		r.send(to, m, whyWait)
		return true
	}
	s.called = !r.votes && r.tellVoters(algo.Output{Message: msg.Call{Peer: s.Peer, Wait: m}, Why: whyWait})
	return s.called
}

// mayCall reports whether a peer can be asked about a hold of that incarnation. Another
// incarnation is not asked, since older versions would vouch for it.
func (p *Process) mayCall(to int, incarnation algo.Incarnation) bool {
	return to >= 0 && p.peers[to].up && !p.peers[to].forgets && p.peers[to].incarnation == incarnation
}

// linked lets call ask again over the new link to peer i. A guest may have asked any sharer
// through a voter.
func (r *room) linked(i int) {
	if !r.votes && r.voters.contains(i) && !r.peers[i].legacy {
		r.callAgain("")
	} else {
		r.callAgain(r.names[i])
	}
}

// callUnlinked lets a guest ask once more about the sharers that it does not reach. The voters may
// not have reached them either (rule 57).
func (r *room) callUnlinked() {
	for i := range r.sharerList {
		if s := &r.sharerList[i]; !r.votes && !r.mayCall(r.index(s.Peer), s.Incarnation) {
			s.called = false
		}
	}
}

// callAgain lets call ask everybody once more, for another request; or only the sharers of
// one peer, over a new link: WAIT or LEFT may have been lost with the old one.
func (r *room) callAgain(only algo.PeerName) {
	for i := range r.sharerList {
		if s := &r.sharerList[i]; only == "" || s.Peer == only {
			s.called = false
		}
	}
}

// reliesUntil returns until when sharers may rely on this term alone (rule 30).
func (r *room) reliesUntil() (until algo.Instant) {
	for i := range r.sharerList {
		until = max(until, r.sharerList[i].Until)
	}
	return until
}

// overdue lists the sharers that have no time left, as far as this owner knows.
func (r *room) overdue() (list []algo.Token) {
	for i := range r.sharerList {
		if s := &r.sharerList[i]; s.Until <= r.now {
			list = append(list, s.Number)
		}
	}
	return list
}

// hear takes note of what a voter says about overdue sharers.
func (r *room) hear(from int, m *msg.Renewed) {
	for _, said := range m.Inside {
		switch s := r.find(said.Number); {
		case s == nil:
		case said.Left > 0:
			r.merge(r.Process, said)
		case m.Lease.Asked >= s.Until:
			denied := make([]algo.Instant, r.seats())
			copy(denied, s.denied)
			denied[from] = r.deadlineOf(m.Lease)
			s.denied = denied
		}
	}
}

// others returns the other peers that have sharers, sorted by name.
func (r *room) others() (list []algo.PeerName) {
	for i := range r.sharerList {
		if p := r.sharerList[i].Peer; p != r.self {
			list = append(list, p)
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}
