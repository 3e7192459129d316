package relay

import (
	"slices"

	"github.com/conchlock/conch/algo"
)

// This file lets waiting sharers in together (rules 55 and 56). The token would visit them one
// after another, so its owner keeps it and takes their numbers for them.

// Admit lets the callers of a request in, with the numbers from Number on.
type Admit struct {
	Stamp   algo.Stamp
	Term    Term
	Number  algo.Token
	Callers uint32
	Lowest  algo.Token // of all that may be inside (rule 35)
	Lease   Lease
	Memo    *Recall // It is confirmed.
}

// Kind implements algo.Message.
func (Admit) Kind() string { return "admit" }

// AppendFields implements algo.Message.
func (m Admit) AppendFields(dst []algo.Field) []algo.Field {
	dst = number(stamp(stamp(dst, "stamp", m.Stamp), "term", m.Term), "number", uint64(m.Number))
	return recall(number(dst, "callers", uint64(m.Callers)), m.Memo)
}

// Tokens implements algo.Admission.
func (m Admit) Tokens() (first, last algo.Token) {
	return m.Number, m.Number + algo.Token(m.Callers) - 1
}

// Legacy implements algo.Extended.
func (Admit) Legacy() algo.Message { return nil }

// Legacy implements algo.Extended.
func (m Request) Legacy() algo.Message {
	m.Callers = 0
	return m
}

// Legacy implements algo.Extended.
func (m Token) Legacy() algo.Message {
	m.Next.Callers = 0
	return m
}

// admits reports whether the request of peer i is served by ADMIT instead of the token: another
// sharer waits right behind it, or one that this owner has admitted is still inside. A sharer that
// comes alone gets the token, since it may want to enter again.
func (o *owner) admits(i int) bool {
	if i < 0 || !o.mayAdmit(i) || !o.votes || o.stopped || o.memo.state != confirmed || o.starves() {
		return false
	}
	second := o.queue.lowestBut(i)
	if second >= 0 && o.mayAdmit(second) && o.queue.of(second).share.Of == o.queue.of(i).share.Of {
		return true
	}
	return slices.ContainsFunc(o.room.sharerList, func(s sharer) bool { return !s.admitted.IsZero() })
}

// mayAdmit reports whether another peer's request accepts ADMIT, and all its callers find room.
func (o *owner) mayAdmit(i int) bool {
	w := o.queue.of(i)
	if i == o.me || o.peers[i].legacy || w.callers == 0 || w.share.Whole() {
		return false
	}
	parts := uint64(w.share.Take) * uint64(w.callers)
	return o.findRoom(w.share) && o.room.taken()+parts <= uint64(w.share.Of) && len(o.room.sharerList)+int(w.callers) <= maxInside
}

// admit begins the stays of another peer's callers, or gets the time and the numbers for that.
func (o *owner) admit(i int) bool {
	w := o.queue.of(i)
	if o.deadline.Sub(o.now) < o.ttl/2 || o.number+algo.Token(w.callers) > o.ceiling {
		return o.renew()
	}
	m := Admit{Stamp: w.stamp, Term: o.term, Number: o.number + 1, Callers: w.callers, Lease: w.lease(o.deadline), Memo: o.memo.bequeath()}
	for range w.callers {
		o.number++
		o.room.put(algo.Sharer{Number: o.number, Peer: w.stamp.Peer, Incarnation: w.stamp.Incarnation, Share: w.share, Until: o.deadline})
		s := o.room.find(o.number)
		s.admitted, s.called = w.stamp, true // It says when it leaves.
	}
	o.seen, o.entered, o.rest, o.answerBy = o.number, true, 0, o.now.Add(o.ttl/4)
	m.Lowest = o.room.sharerList[0].Number
	o.queue.remove(i)
	o.send(i, m, algo.Reason{Text: whyAdmits, About: w.stamp})
	return true
}

// awaitsAdmitted reports whether an ADMIT is still unanswered. The token stays until then, so that
// no later request overtakes that one, and the next owner knows that it is served.
func (o *owner) awaitsAdmitted() bool {
	return o.now < o.answerBy && !o.stopped && slices.ContainsFunc(o.room.sharerList, func(s sharer) bool {
		return !s.admitted.IsZero() && !o.queue.isServed(s.admitted)
	})
}

// receiveAdmit lets the callers in that the open request was made for, and answers LEFT for each
// number that it does not use.
func (l *lock) receiveAdmit(from int, m Admit) {
	c := &l.candidate
	number, last := m.Tokens()
	switch deadline := l.deadlineOf(m.Lease); {
	case m.Stamp != c.own || !c.waits() || l.owner.owns:
	case l.mayAccept(m.Number) && deadline.Sub(l.now) >= l.ttl/4:
		for range c.admissible(m.Callers) {
			l.stays.add(number, c.wants, m.Term, deadline)
			s := l.stays.find(number)
			s.callers, s.memo = []int{from}, new(algo.Memo)
			if m.Memo != nil {
				*s.memo = m.Memo.Memo
			}
			l.emit(algo.Output{Kind: algo.Enter, Token: number, Lowest: m.Lowest, Deadline: deadline, Why: whyAdmitted})
			number++
		}
		c.withdraw(whyAdmitted)
	default: // It asks for the token instead.
		c.callers = 0
		c.tellAll(false)
	}
	for ; number <= last; number++ {
		l.tellVoters(algo.Output{Message: Left{Number: number}, Why: whyDeclines}) // The token may have moved on.
	}
}

// mayAccept reports whether this peer may enter with a number that another owner has taken for it.
// It may have vouched for that sharer before ADMIT arrived, by LEFT or as an owner (rule 56).
func (l *lock) mayAccept(number algo.Token) bool {
	return l.candidate.callers > 0 && number > max(l.candidate.barred, l.owner.seen, l.least)
}

// admissible returns how many callers can use the numbers of an ADMIT.
func (c *candidate) admissible(offered uint32) (n uint32) {
	for n = 1; n < min(offered, c.callers); n++ {
		if int(n) > len(c.joined) || c.joined[n-1].share != c.wants {
			break
		}
	}
	return n
}

// bar keeps the open request from entering with a number up to this one (rule 56).
func (c *candidate) bar(number algo.Token) { c.barred = max(c.barred, number) }

const whyAdmits = "lets % in beside the others, and keeps the token"

var (
	whyAdmitted = algo.Reason{Text: "the owner of the token has let it in"}
	whyDeclines = algo.Reason{Text: "does not enter with that number"}
)
