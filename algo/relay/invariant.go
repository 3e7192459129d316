package relay

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/holder"
	"github.com/conchlock/conch/algo/relay/internal/msg"
	"github.com/conchlock/conch/algo/relay/internal/site"
)

// Seen is a process at one moment of its own clock.
type Seen = algo.Seen

// CheckTogether is an algo.Invariant. It checks the inductive invariants of the proof
// (directory proof, and section 7 of docs/internals/relay.md) on the real state of all
// peers and the messages in flight. One of them breaks as soon as a promise does, which is
// long before two holders meet.
func CheckTogether(peers []Seen, messages []algo.InFlight) error {
	s := snapshot{peers: peers, messages: messages, voters: make(site.Quorum, 0, len(peers)), managed: slices.ContainsFunc(peers, isManaged)}
	locks := make([]string, 0, 16)
	for i := range peers {
		p := peers[i].Process.(*Process)
		if p.site.Votes {
			s.voters = append(s.voters, i)
		}
		for name := range p.locks {
			locks = append(locks, name)
		}
	}
	slices.Sort(locks)
	for _, name := range slices.Compact(locks) {
		s.focus(name)
		if err := s.check(); err != nil {
			return err
		}
	}
	return nil
}

func (s *snapshot) check() (err error) {
	for i := range s.tokens {
		err = cmp.Or(err, s.checkUnique(i), s.checkToken(&s.tokens[i]))
	}
	for i := range s.peers {
		p := s.at(i)
		if p.lock == nil {
			continue
		}
		for _, v := range s.voters {
			err = cmp.Or(err, checkCounted(p, s.at(v)))
		}
		for h := range p.lock.holder.View().Carried() {
			err = cmp.Or(err, s.checkCarried(p, h), s.checkSealed(p, h.Ticket().Number, h.Deadline()))
		}
		for h := range p.lock.holder.View().Stays() {
			err = cmp.Or(err, s.checkStay(p, h), s.checkSealed(p, h.Number, h.Deadline))
		}
	}
	for i := range s.messages {
		if all, ok := s.messages[i].Message.(msg.RenewedAll); ok {
			err = cmp.Or(err, s.checkGrants(s.messages[i], all))
		}
		if f := &s.messages[i]; err == nil && f.Lock == s.name {
			if err = s.checkGrant(f); err == nil {
				err = s.checkEnd(f)
			}
		}
	}
	return err
}

// checkUnique checks that a term has one token, and that one token has time left (I2).
func (s *snapshot) checkUnique(i int) error {
	t := &s.tokens[i]
	for j := range i {
		if u := &s.tokens[j]; u.term == t.term || u.left > 0 && t.left > 0 {
			return fmt.Errorf("I2: there is %v, and also %v", u, t)
		}
	}
	return nil
}

// checkToken checks that a majority stands for the time (I3) and for the numbers (I4) of a
// token, and that no peer has used a higher number.
func (s *snapshot) checkToken(t *token) error {
	if t.left <= 0 {
		return nil
	}
	if !s.majority(func(v observed) bool { return v.bound(t.term, t.left) }) {
		return fmt.Errorf("I3: no majority supports %v until its deadline", t)
	}
	if !s.majority(func(v observed) bool { return max(v.covers(t.term), v.offers) >= t.ceiling }) {
		return fmt.Errorf("I4: no majority keeps the numbers up to %d for %v", t.ceiling, t)
	}
	for i := range s.peers {
		if p := s.at(i); p.lock != nil && p.lock.voter.View().Latest() > t.number {
			return fmt.Errorf("I4: %s has entered with %d, and %v is at %d", p.site.Self, p.lock.voter.View().Latest(), t, t.number)
		}
	}
	return nil
}

// checkCounted checks that voter v keeps every promise that peer p counts (I1, I6).
func checkCounted(p, v observed) error {
	h := p.lock.holder.View()
	if h.Request().IsZero() && !h.Holds() || !p.countsOn(v) {
		return nil
	}
	i := p.site.Index(v.site.Self)
	if !v.bound(h.Request(), p.until(h.VoteUntil(i))) {
		return fmt.Errorf("I1: %s counts a vote for %v that does not bind %s", p.site.Self, h.Request(), v.site.Self)
	}
	if t, owns := h.Token(); owns && !v.bound(t.Term, p.until(h.SupportUntil(i))) {
		return fmt.Errorf("I1: %s counts support for %v that does not bind %s", p.site.Self, t.Term, v.site.Self)
	}
	for _, s := range h.Room() {
		if s.Denied != nil && !v.denies(s.Number, p.until(s.Denied[i])) {
			return fmt.Errorf("I6: %s counts on %s to keep sharer %d out, and it may let it stay", p.site.Self, v.site.Self, s.Number)
		}
	}
	for s := range h.Stays() {
		if s.Deadline > p.now && !v.lists(s.Number, p.until(s.Granted[i])) {
			return fmt.Errorf("I6: %s counts on %s to name sharer %d, and it does not", p.site.Self, v.site.Self, s.Number)
		}
	}
	return nil
}

// checkStay checks that every token that has time left names a sharer, and that every later
// winner will hear of it, or comes after its end (I6).
func (s *snapshot) checkStay(p observed, h holder.Stay) error {
	left := p.until(h.Deadline)
	if left <= 0 {
		return nil
	}
	for i := range s.tokens {
		t := &s.tokens[i]
		if _, named := t.sharer(h.Number); !named && t.left > 0 {
			return fmt.Errorf("I6: %s is inside with %d, and %v does not name it", p.site.Self, h.Number, t)
		}
	}
	if s.majority(func(v observed) bool { return v.lists(h.Number, left) }) {
		return nil
	}
	// A voter that hears the RELEASE of the term goes from supporting it to naming the sharer.
	if !s.majority(func(v observed) bool { return v.bound(h.Term, left) || v.lists(h.Number, left) }) {
		return fmt.Errorf("I6: %s is inside with %d, and no majority names it or supports its term", p.site.Self, h.Number)
	}
	if t := s.token(h.Term); t != nil {
		if named, _ := t.sharer(h.Number); named.Left < left {
			return fmt.Errorf("I6: sharer %d of %s relies on %v for longer than that says", h.Number, p.site.Self, t)
		}
	}
	return nil
}

// checkSealed checks that no voter has added a sharer to its list behind the back of a candidate that
// counts its vote. The candidate would enter without waiting for that sharer, while the voter gives the
// sharer more time (rule 31).
func (s *snapshot) checkSealed(p observed, number algo.Token, deadline algo.Instant) error {
	if deadline <= p.now {
		return nil
	}

	for _, k := range s.voters {
		v := s.at(k)
		if v.lock == nil || v.lock.voter.View().Sharers().Find(number) == nil {
			continue
		}
		for i := range s.peers {
			c := s.at(i)
			if c.countsVoteOf(v) && !c.lock.holder.View().HasHeardOf(number) {
				return fmt.Errorf("I6: %s lists sharer %d, and its VOTE for %s has not named it", v.site.Self, number, c.site.Self)
			}
		}
	}
	return nil
}

// checkCarried checks that a carried hold of the whole lock is the last of its term (I7), and
// that the voters keep the promises that its carrier counts (I1, I6).
func (s *snapshot) checkCarried(p observed, h holder.Carried) error {
	ticket := h.Ticket()
	if t := s.token(ticket.Term); t != nil && h.HasTerm() {
		return fmt.Errorf("I7: %s carries hold %d, and there is still %v", p.site.Self, ticket.Number, t)
	}
	for _, k := range s.voters {
		v := s.at(k)
		switch i := p.site.Index(v.site.Self); {
		case v.excused(ticket) || !p.countsOn(v):
		case ticket.Share.Whole() && !v.bound(ticket.Term, p.until(h.SupportUntil(i))):
			return fmt.Errorf("I1: %s counts support for hold %d that does not bind %s", p.site.Self, ticket.Number, v.site.Self)
		case !v.lists(ticket.Number, p.until(h.StaysUntil(i))):
			return fmt.Errorf("I6: %s counts on %s to name sharer %d, and it does not", p.site.Self, v.site.Self, ticket.Number)
		}
	}
	return nil
}

// checkGrant checks that a promise in flight binds its voter if it can still be counted.
func (s *snapshot) checkGrant(f *algo.InFlight) error {
	if s.managed && !s.at(f.To).countsOn(s.at(f.From)) {
		return nil
	}
	switch m := f.Message.(type) {
	case msg.Vote:
		if v, p := s.at(f.From), s.at(f.To); p.asks(m.Term) && !v.bound(m.Term, p.worth(m.Lease)) {
			return fmt.Errorf("I1: a VOTE for %v is on its way, and does not bind %s", m.Term, v.site.Self)
		}
	case msg.Renewed:
		if v, p := s.at(f.From), s.at(f.To); s.token(m.Term) != nil && !v.bound(m.Term, p.worth(m.Lease)) {
			return fmt.Errorf("I1: a RENEWED for %v is on its way to %s, and does not bind %s", m.Term, p.site.Self, v.site.Self)
		}
	case msg.Admit:
		if p := s.at(f.To); p.asks(m.Stamp) && p.lock.holder.View().Accepts(m.Number) {
			return s.checkStay(p, holder.Stay{Number: m.Number, Term: m.Term, Deadline: p.site.DeadlineOf(m.Lease)})
		}
	case msg.Stayed:
		if v, p := s.at(f.From), s.at(f.To); p.stays(m.Number) && !v.lists(m.Number, p.worth(m.Lease)) {
			return fmt.Errorf("I6: a STAYED for %d is on its way, and %s does not name that sharer", m.Number, v.site.Self)
		}
	}
	return nil
}

// checkGrants is checkGrant for the answers that a RENEWED-ALL stands for (rule 60).
func (s *snapshot) checkGrants(f algo.InFlight, all msg.RenewedAll) (err error) {
	for m := range s.at(f.To).granted(&all) {
		if m.Lock == s.name {
			f.Message = m.Answer(&all)
			err = cmp.Or(err, s.checkGrant(&f))
		}
	}
	return err
}

// checkEnd checks that a message in flight ends nothing that a peer relies on.
func (s *snapshot) checkEnd(f *algo.InFlight) error {
	switch m := f.Message.(type) {
	case msg.Yield:
		if p, v := s.at(f.From), s.at(f.To); counts(p, v, m) {
			return fmt.Errorf("I1: %s counts the vote of %s for %v, and its YIELD is on its way", p.site.Self, v.site.Self, m.Term)
		}
	case msg.Cancel:
		if s.token(m.Stamp) != nil || s.at(f.From).asks(m.Stamp) {
			return fmt.Errorf("I1: a CANCEL is on its way for %v, which has won or can win", m.Stamp)
		}
	case msg.Release:
		if t := s.token(m.Term); t != nil {
			return fmt.Errorf("I2: a RELEASE is on its way, and there is still %v", t)
		}
	case msg.Left:
		if p := s.at(f.From); p.stays(m.Number) {
			return fmt.Errorf("I6: a LEFT is on its way, and %s is still inside with %d", p.site.Self, m.Number)
		}
	}
	return nil
}

// counts reports whether candidate p counts the vote of v that a YIELD gives back.
func counts(p, v observed, m msg.Yield) bool {
	return p.asks(m.Term) && p.countsVoteOf(v) && v.lock.voter.View().Vote().Ballot == m.Ballot
}
