package holder

import (
	"errors"
	"fmt"
	"iter"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
	"github.com/conchlock/conch/algo/relay/internal/site"
)

// View answers questions about a holder, and changes nothing. Its callers must not change the slices
// that it returns.
type View struct{ of *Holder }

// View returns the read-only view of the holder.
func (h *Holder) View() View { return View{h} }

// Request returns the stamp of the open request, which is zero if there is none.
func (v View) Request() algo.Stamp { return v.of.candidate.own }

// Asks reports whether a term is the open request, and can still win.
func (v View) Asks(term msg.Term) bool {
	return v.of.candidate.own == term && v.of.candidate.won != term
}

// Accepts reports whether an ADMIT with that number could let the open request in.
func (v View) Accepts(number algo.Token) bool { return v.of.mayAccept(number) }

// VoteUntil returns until when the open request counts the vote of a voter, or 0.
func (v View) VoteUntil(voter int) algo.Instant {
	if v.of.candidate.ballots == nil {
		return 0
	}
	return v.of.candidate.ballots[voter].deadline
}

// HasHeardOf reports whether a vote for the open request has named a sharer.
func (v View) HasHeardOf(number algo.Token) bool { return v.of.candidate.sharers.Find(number) != nil }

// WaitsFor returns the peers that can advance the open request: the owner if this peer's
// voter knows it, the sharers that leave no room, or the voters whose support is missing.
func (v View) WaitsFor() []algo.PeerName {
	h := v.of
	o, c, vote := &h.owner, &h.candidate, h.voter.View().Vote()
	switch {
	case !c.waits():
		return nil
	case o.owns && !o.room.fits(c.wants):
		return o.room.others()
	case o.owns:
		return h.site.OtherVoters(func(i int) bool { return o.support[i].deadline.Sub(h.site.Now) < h.site.TTL/2 })
	case !vote.Term.IsZero() && vote.Owner >= 0 && vote.Owner != h.site.Me:
		return []algo.PeerName{h.site.Names[vote.Owner]}
	}
	return h.site.OtherVoters(func(i int) bool { return !c.hasVote(i) })
}

// Token describes the token at its owner.
type Token struct {
	Term            msg.Term
	Number, Ceiling algo.Token
	Deadline        algo.Instant
}

// Token returns the token, if this peer has it.
func (v View) Token() (Token, bool) {
	o := &v.of.owner
	return Token{Term: o.term, Number: o.number, Ceiling: o.ceiling, Deadline: o.deadline}, o.owns
}

// SupportUntil returns until when the owner counts the support of a voter. The peer must have the token.
func (v View) SupportUntil(voter int) algo.Instant { return v.of.owner.support[voter].deadline }

// Room returns the sharers that may be inside, as the owner knows them.
func (v View) Room() site.Sharers { return v.of.owner.room.Sharers }

// Stay describes a hold of this peer that shares the lock.
type Stay struct {
	Number   algo.Token
	Term     msg.Term // the one in which it entered, or which has extended it last
	Deadline algo.Instant
	Granted  []algo.Instant // until when each voter lets it stay
}

// Stays returns the holds of this peer that share the lock, and have no ticket.
func (v View) Stays() iter.Seq[Stay] {
	return func(yield func(Stay) bool) {
		for i := range v.of.stays.list {
			if s := &v.of.stays.list[i]; !yield(Stay{s.number, s.term, s.deadline, s.granted}) {
				return
			}
		}
	}
}

// Carried describes a hold with a ticket.
type Carried struct{ of *carried }

// Carried returns the holds that this peer carries, or is about to.
func (v View) Carried() iter.Seq[Carried] {
	return func(yield func(Carried) bool) {
		for _, c := range v.of.carrier.list {
			if !yield(Carried{c}) {
				return
			}
		}
	}
}

// Ticket returns the ticket of the hold.
func (c Carried) Ticket() algo.Ticket { return c.of.ticket }

// Deadline returns the end of the hold's lease, or 0 while the hold has none at this peer.
func (c Carried) Deadline() algo.Instant {
	if c.of.phase < issuing {
		return 0
	}
	return c.of.deadline
}

// HasTerm reports whether the ticket was accepted, and the hold relies on its term.
func (c Carried) HasTerm() bool { return c.of.hasTerm && c.of.phase > checking }

// SupportUntil returns until when the hold counts a voter's support for its term.
func (c Carried) SupportUntil(voter int) algo.Instant { return c.of.support[voter].deadline }

// StaysUntil returns until when a voter lets the hold stay as a sharer.
func (c Carried) StaysUntil(voter int) algo.Instant { return c.of.granted[voter] }

// Holds reports whether this peer has the token or a hold.
func (v View) Holds() bool { return v.of.owner.owns || len(v.of.stays.list)+len(v.of.carrier.list) > 0 }

// LeaseEnd returns when the lease of the hold ends for which a member stands. It returns 0 if the
// peer has the token or a hold for another reason.
func (v View) LeaseEnd(m *msg.Member) algo.Instant {
	h := v.of
	o := &h.owner
	if o.inside && o.member == m && len(h.carrier.list) == 0 {
		return o.deadline
	}
	stays, carried := h.stays.list, h.carrier.list
	switch {
	case len(stays)+len(carried) > 1:
	case o.member == m && len(stays) == 1 && len(o.room.Sharers) == 1 && !o.starves():
		return min(o.deadline, stays[0].deadline)
	case o.owns:
	case len(stays) == 1 && stays[0].member == m:
		return stays[0].deadline
	case len(carried) == 1 && carried[0].member == m:
		return carried[0].deadline
	}
	return 0
}

// MayNeedGuests reports whether a link to a guest may matter: this peer waits, or knows of a waiter
// or a sharer.
func (v View) MayNeedGuests() bool {
	return v.of.candidate.waits() || len(v.of.hearsay.list) > 0 || !v.of.owner.room.empty()
}

// Memo returns the newest memo that the owner or a carrier knows. It need not be confirmed.
func (v View) Memo() algo.Memo {
	r, _ := v.of.register()
	return r.value
}

// MemoWaitsFor returns the other voters whose answers a Read or Write is waiting for.
func (v View) MemoWaitsFor() []algo.PeerName {
	if r, needed := v.of.register(); needed {
		return v.of.site.OtherVoters(r.needs)
	}
	return nil
}

// register returns the register of the carried hold that has the whole lock here, or the owner's, and
// whether a hold waits for it.
func (h *Holder) register() (r *register, needed bool) {
	for _, c := range h.carrier.list {
		if c.hasTerm && c.phase >= issuing {
			return &c.memo, c.needsMemo()
		}
	}
	return &h.owner.memo, h.owner.needsMemo()
}

// Check tests the invariants that need no other peer. parked is the member for which the lock is
// parked, or nil.
func (v View) Check(parked *msg.Member) error {
	o, c := &v.of.owner, &v.of.candidate
	winner := c.own == c.won && o.owns && c.first
	switch {
	case o.inside && (!o.owns || o.number > o.ceiling):
		return fmt.Errorf("invariant 3: inside with number %d, confirmed to %d, owner %t", o.number, o.ceiling, o.owns)
	case parked != nil && parked == o.member && !o.inBundle():
		return errors.New("invariant 7: it is parked for a member that does not stand for its owner")
	case o.inside && c.waits():
		return errors.New("invariant 4: inside with the whole lock, and asking")
	case o.inside && (len(v.of.stays.list) > 0 || !o.room.empty()):
		return errors.New("invariant 6: inside with the whole lock, beside others")
	case c.waits() && !c.mayAnswer(c.own) && !winner:
		return fmt.Errorf("invariant 4: asks with %v, after %v won", c.own, c.won)
	}
	return nil
}
