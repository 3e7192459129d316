package relay

import (
	"fmt"
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
	"github.com/conchlock/conch/algo/relay/internal/site"
)

// snapshot is one lock at all peers at one moment, with the messages in flight.
//
// The proof compares instants in real time. The peers have different clocks, so a snapshot
// compares the times that are left. An asker never has more time left than its granter (see msg.Lease).
type snapshot struct {
	name     string
	peers    []Seen
	messages []algo.InFlight // of all locks
	voters   site.Quorum     // as indices into peers
	managed  bool            // The voters differ from peer to peer.
	tokens   []token
}

// observed is one peer in a snapshot.
type observed struct {
	*Process
	lock   *lock // nil if the peer has forgotten the lock
	now    algo.Instant
	offers algo.Token // the floor of the version in which it would vote
}

// token is relay's token at a peer, or on its way there.
type token struct {
	at              observed
	term            msg.Term
	number, ceiling algo.Token
	left            algo.Duration // not positive if nobody can rely on it
	sharers         []msg.Sharer
	travels         bool
}

func (t *token) String() string {
	if t.travels {
		return fmt.Sprintf("the token of %v on its way to %s", t.term, t.at.site.Self)
	}
	return fmt.Sprintf("the token of %v at %s", t.term, t.at.site.Self)
}

// sharer returns what the token says about a sharer.
func (t *token) sharer(number algo.Token) (msg.Sharer, bool) {
	if i := slices.IndexFunc(t.sharers, func(s msg.Sharer) bool { return s.Number == number }); i >= 0 {
		return t.sharers[i], true
	}
	return msg.Sharer{}, false
}

// focus turns the snapshot to a lock, and finds its tokens.
func (s *snapshot) focus(name string) {
	s.name, s.tokens = name, s.tokens[:0]
	for i := range s.peers {
		p := s.at(i)
		if p.lock == nil {
			continue
		}
		h := p.lock.holder.View()
		if t, owns := h.Token(); owns {
			s.tokens = append(s.tokens, token{p, t.Term, t.Number, t.Ceiling, p.until(t.Deadline), h.Room().Report(p.now), false})
		}
	}
	for i := range s.messages {
		f := &s.messages[i]
		if m, ok := f.Message.(msg.Token); ok && f.Lock == name {
			p := s.at(f.To)
			s.tokens = append(s.tokens, token{p, m.Term, m.Number, m.Ceiling, p.worth(m.Lease), m.Inside, true})
		}
	}
}

func (s *snapshot) at(i int) observed {
	p := s.peers[i].Process.(*Process)
	return observed{Process: p, lock: p.locks[s.name], now: s.peers[i].Now}
}

// token returns the token of a term, or nil.
func (s *snapshot) token(term msg.Term) *token {
	for i := range s.tokens {
		if s.tokens[i].term == term {
			return &s.tokens[i]
		}
	}
	return nil
}

// majority reports whether a condition holds at a majority of the voters.
func (s *snapshot) majority(is func(observed) bool) bool {
	if s.managed {
		return s.blocks(is)
	}
	return 2*s.voters.Count(func(v int) bool { return is(s.at(v)) }) > len(s.voters)
}

// until returns the time that is left until an instant of this peer's clock.
func (p observed) until(t algo.Instant) algo.Duration { return t.Sub(p.now) }

// worth returns the time that would be left of a lease if it arrived here now.
func (p observed) worth(m msg.Lease) algo.Duration {
	if m.Asked > p.now {
		return 0
	}
	return p.until(m.Asked.Add(m.Length - p.site.Slack(m.Length)))
}

// silent reports whether the voter grants nothing for the time d. That keeps any promise.
func (p observed) silent(d algo.Duration) bool { return d <= 0 || p.until(p.lender.Abstains()) >= d }

// bound reports whether the voter supports no other term for the time d.
func (p observed) bound(term msg.Term, d algo.Duration) bool {
	return p.silent(d) || p.lock != nil && p.lock.voter.View().Vote().Term == term && p.until(p.lock.voter.View().Vote().Expiry) >= d
}

// lists reports whether the voter names a sharer in all its answers for the time d.
func (p observed) lists(number algo.Token, d algo.Duration) bool {
	if p.silent(d) || p.lock == nil {
		return p.silent(d)
	}
	s := p.lock.voter.View().Sharers().Find(number)
	return s != nil && p.until(s.Until) >= d
}

// denies reports whether the voter gives a sharer no more time for the time d.
func (p observed) denies(number algo.Token, d algo.Duration) bool {
	return p.silent(d) || p.lock != nil && p.lock.voter.View().Denies(number)
}

// covers returns the highest number that the voter will not offer to another term.
func (p observed) covers(term msg.Term) algo.Token {
	if p.lock == nil {
		return p.lender.Base()
	}
	return p.lock.voter.View().Covers(term)
}

// excused reports whether the voter has heard that the hold of a ticket has ended, or has been
// downgraded. What it has promised to an earlier carrier no longer binds it then.
func (p observed) excused(t algo.Ticket) bool {
	if p.lock == nil {
		return false
	}
	stub, found := p.lock.voter.View().Stub(t)
	return found && (stub.Void || stub.Share != t.Share)
}

// asks reports whether the term is this peer's open request, and can still win.
func (p observed) asks(term msg.Term) bool { return p.lock != nil && p.lock.holder.View().Asks(term) }

// countsVoteOf reports whether this peer's open request can still win, and counts the present vote of v.
func (p observed) countsVoteOf(v observed) bool {
	if p.lock == nil || v.lock == nil || !p.countsOn(v) {
		return false
	}
	h := p.lock.holder.View()
	term := v.lock.voter.View().Vote().Term
	return !term.IsZero() && h.Asks(term) && h.VoteUntil(p.site.Index(v.site.Self)) > p.now
}

// stays reports whether a hold of this peer shares the lock and has time left.
func (p observed) stays(number algo.Token) bool {
	if p.lock == nil {
		return false
	}
	for s := range p.lock.holder.View().Stays() {
		if s.Number == number {
			return s.Deadline > p.now
		}
	}
	return false
}
