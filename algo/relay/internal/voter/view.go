package voter

import (
	"fmt"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
	"github.com/conchlock/conch/algo/relay/internal/site"
)

// View answers questions about a voter, and changes nothing.
type View struct{ of *Voter }

// View returns the read-only view of the voter.
func (v *Voter) View() View { return View{v} }

// Vote describes a vote. Its Term is zero if the voter is free.
type Vote struct {
	Term   msg.Term
	Ballot uint64
	Expiry algo.Instant
	Owner  int // the peer that had the token last, as far as the voter knows, or -1
}

// Vote returns the present vote.
func (v View) Vote() Vote {
	vote := &v.of.vote
	return Vote{Term: vote.term, Ballot: vote.ballot, Expiry: vote.expiry, Owner: vote.owner}
}

// HasClaim reports whether a renewal waits for the end of the vote.
func (v View) HasClaim() bool { return !v.of.claim.term.IsZero() }

// Involves reports whether the vote or the claim names peer i.
func (v View) Involves(i int) bool {
	return v.of.vote.owner == i || v.of.vote.term.Peer == v.of.site.Names[i] || v.of.claim.from == i
}

// Promised returns until when the voter supports a member, or 0.
func (v View) Promised(m *msg.Member) algo.Instant {
	if m.Share.Whole() && v.of.vote.term == m.Term {
		return v.of.vote.expiry
	}
	if s := v.of.ledger.Find(m.Number); s != nil && !m.Share.Whole() {
		return s.Until
	}
	return 0
}

// Highest returns a number that is at least all that were used on this voter's word.
func (v View) Highest() algo.Token { return max(v.of.base, v.of.vote.ceiling) }

// Covers returns the highest number that the voter will not offer to another term than this one.
func (v View) Covers(term msg.Term) algo.Token {
	if v.of.vote.term == term {
		return max(v.of.highest(term), v.of.vote.ceiling)
	}
	return v.of.highest(term)
}

// Latest returns the number with which this peer has entered last.
func (v View) Latest() algo.Token { return v.of.latest.number }

// Sharers returns the sharers that the voter lets stay. The caller must not change them.
func (v View) Sharers() site.Sharers { return v.of.ledger.Sharers }

// Denies reports whether the voter gives a sharer no more time while its vote lasts.
func (v View) Denies(number algo.Token) bool {
	return v.of.ledger.Find(number) == nil && v.of.ledger.denies(v.of.vote.ballot, number)
}

// Stub returns the voter's record of a ticket's hold, if it has one.
func (v View) Stub(t algo.Ticket) (algo.Stub, bool) {
	if stub := v.of.stubs.find(t); stub != nil {
		return *stub, true
	}
	return algo.Stub{}, false
}

// Unlocked reports whether the voter has seen the unlock of the hold with that number. It sees only
// those of holds that have tickets.
func (v View) Unlocked(number algo.Token) bool {
	stubs := &v.of.stubs
	for _, stub := range stubs.list[stubs.first(number):] {
		if stub.Number != number {
			break
		}

		// An unlock makes a ticket void. So does a forced end, but then the program may still be inside.
		if stub.Void && !stub.Revoked {
			return true
		}
	}
	return false
}

// Stubs returns the voter's records of all tickets. The caller must not change them.
func (v View) Stubs() []algo.Stub { return v.of.stubs.list }

// HasRelease reports whether [Voter.PassOn] has a RELEASE to pass on.
func (v View) HasRelease() bool { return v.of.site.Now < v.of.stubs.passBy }

// Check tests that the floor covers the ceiling of the vote.
func (v View) Check() error {
	if ceiling, floor := v.of.vote.ceiling, v.of.lender.floor; ceiling > floor {
		return fmt.Errorf("invariant 2: it confirms %d above the floor %d", ceiling, floor)
	}
	return nil
}
