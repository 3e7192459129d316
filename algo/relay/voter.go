package relay

import (
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
	"github.com/conchlock/conch/algo/relay/internal/site"
)

// voter is this peer's part in lending terms (rules 1 to 7).
type voter struct {
	*scope
	vote   vote
	base   algo.Token // highest number that may have been used
	claim  claim
	latest entry // this peer's own
	ledger ledger
	stubs  stubs
}

// entry is an entry with a token. Its number was confirmed by a majority, so all numbers
// of later terms are higher (section 6).
type entry struct {
	term   msg.Term
	number algo.Token
	alone  bool // it took the whole lock
}

// after says that it came after a term in which number was the last one used.
func (e entry) after(term msg.Term, number algo.Token) bool {
	return e.term != term && number < e.number
}

// vote is support for one term at a time. It is live until expiry, and removed
// at the first look at the clock after that.
type vote struct {
	term     msg.Term // zero: no vote
	ballot   uint64
	ceiling  algo.Token
	expiry   algo.Instant
	inquired bool
	renewed  bool       // it has won: its owner renews it
	owner    int        // the peer that had the token last, as far as this voter knows
	move     uint64     // the latest move of a carried hold that has renewed it
	took     algo.Token // the number in the latest TOOK
}

// claim is a renewal that has to wait for another term's vote to end.
type claim struct {
	term   msg.Term // zero: none
	number algo.Token
	move   uint64
	from   int
	site.Receipt
}

// expire ends what the clock says has ended.
func (v *voter) expire() {
	if old := &v.vote; !old.term.IsZero() && old.expiry <= v.site.Now {
		v.base = max(v.base, old.ceiling) // rule 1: its numbers may have been used
		if i := v.site.Index(old.term.Peer); i >= 0 && v.site.Queue.Of(i).Stamp == old.term {
			v.site.Queue.Remove(i) // rule 6: until its next refresh
		}
		v.vote = vote{}
		v.elect() // before that refresh, should it be what has just come
	}
	if !v.claim.term.IsZero() && v.claim.Got.Add(v.site.TTL) <= v.site.Now {
		v.claim = claim{} // rule 4
	}
}

// elect grants what a free voter can grant, and asks for its vote back where
// somebody else goes first.
func (v *voter) elect() bool {
	switch first := v.site.Queue.Lowest(); {
	case !v.grants(): // rule 7
		return false
	case !v.vote.term.IsZero(): // rule 2: it keeps a live vote
		return v.inquire(first)
	case !v.claim.term.IsZero(): // rule 4: before anybody's request
		c := v.claim
		v.claim = claim{}
		v.renewVote(c, msg.Renew{}) // its owner repeats what it says of the memo and of sharers
		return true
	case v.site.Now < v.joins: // rule V6
	case first >= 0 && !v.ledger.keepsOut(first):
		v.voteFor(first)
		return true
	}
	return false
}

// voteFor votes for a peer's request (rule 1).
func (v *voter) voteFor(i int) {
	v.base = max(v.base, v.unknown)
	v.base = max(v.base, v.site.Least) // rule 49
	v.ballot++
	v.vote = vote{term: v.site.Queue.Of(i).Stamp, ballot: v.ballot, ceiling: v.base + 1 + msg.Block, expiry: v.site.Now.Add(v.site.TTL), owner: i}
	v.promise(v.vote.ceiling)
	v.site.Send(i, v.message(i), whyVote)
}

// message returns the VOTE for the request of peer i.
func (v *voter) message(i int) msg.Vote {
	return msg.Vote{
		Term: v.vote.term, Ballot: v.vote.ballot, Offer: v.base + 1, Ceiling: v.vote.ceiling,
		Lease: v.site.Queue.Of(i).Lease(v.vote.expiry), Memo: v.recall(), Inside: v.ledger.Report(v.site.Now),
	}
}

// receiveRequest queues a request, and repeats a vote whose candidate asks again (rule 3).
// A lease counts from the request, and the one that the vote answered may have been on its
// way for long. A vote that was asked back is not repeated, since it may have been yielded.
func (v *voter) receiveRequest(from int, m msg.Request) {
	if v.site.Queue.Add(from, m) && v.vote.term == m.Stamp && !v.vote.inquired && !v.vote.renewed {
		v.site.Upkeep(from, v.message(from), whyVoteAgain)
	}
}

// inquire asks for the vote back, once per ballot, while a lower stamp or a
// claim waits (rule 3). A term that is renewed has won and would not answer.
func (v *voter) inquire(first int) bool {
	contested := !v.claim.term.IsZero() || first >= 0 && v.site.Queue.Of(first).Stamp.Compare(v.vote.term) < 0
	if v.vote.inquired || v.vote.renewed || !contested {
		return false
	}
	v.vote.inquired = true
	v.site.Send(v.site.Index(v.vote.term.Peer), msg.Inquire{Term: v.vote.term, Ballot: v.vote.ballot}, whyInquire)
	return true
}

// inquireAgain asks for the vote back of a candidate with which there is a new link:
// VOTE, YIELD or CANCEL may have been lost with the old one (rule 3).
func (v *voter) inquireAgain(i int) {
	if t := v.vote.term; t.Peer == v.site.Names[i] && t.Incarnation == v.site.Peers[i].Incarnation && !v.vote.renewed {
		v.vote.inquired = true
		v.site.Upkeep(i, msg.Inquire{Term: t, Ballot: v.vote.ballot}, whyInquireAgain)
	}
}

// receiveYield ends the vote of exactly that term and ballot: a late one must
// not end the next vote for the same request (rule 3). It ends no vote that has been
// renewed, since a later owner of the term counts on that renewal.
func (v *voter) receiveYield(from int, m msg.Yield) {
	if m.Term.Peer == v.site.Names[from] && m.Term == v.vote.term && m.Ballot == v.vote.ballot && !v.vote.renewed {
		v.vote = vote{}
	}
}

// receiveCancel ends the support for a request that has ended without winning (rule 3).
func (v *voter) receiveCancel(from int, m msg.Cancel) {
	if m.Stamp.Peer == v.site.Names[from] {
		v.site.Queue.Serve(m.Stamp)
		v.endVote(m.Stamp)
	}
}

// receiveRelease takes note that a term has ended (rule 5). A later carrier than the sender
// may have used higher numbers. The vote itself remembers that, since late RENEWs without
// the ticket can make it outlast the stub (rule 45).
func (v *voter) receiveRelease(from int, m msg.Release) {
	unreached := m.Unreached
	m.Unreached = nil
	v.passRelease(m, unreached)
	if v.vote.term == m.Term || v.site.Votes && v.vote.term.IsZero() { // rule 54
		v.ledger.Merge(v.site.Site, m.Inside...)
	}
	v.base = max(v.base, m.Number)
	v.site.Queue.Serve(m.Served...)
	if m.Ticket != nil {
		v.site.Queue.Serve(m.Term) // A carrier has not seen the token, which listed that request as served.
		v.stubs.keep(m)
	}
	if v.stubs.release(from, m.Ticket) && (v.vote.term != m.Term || msg.MoveOf(m.Ticket) >= v.vote.move) {
		v.endVote(m.Term)
	}
}

func (v *voter) endVote(term msg.Term) {
	if v.vote.term == term {
		v.vote = vote{}
	}
	if v.claim.term == term {
		v.claim = claim{}
	}
}

// receiveRenew supports a term for longer, or remembers that it should (rule 4). An
// owner whose clock stood still with its machine is told that its term is over.
func (v *voter) receiveRenew(from int, m msg.Renew) {
	c := claim{term: m.Term, number: m.Number, move: msg.MoveOf(m.Ticket), from: from, Receipt: site.Receipt{Asked: m.Now, Got: v.site.Now}}
	switch {
	case !v.site.Votes || v.site.Stopped:
	case !v.stubs.admit(from, m.Ticket):
	case v.latest.after(m.Term, m.Number):
		v.site.Upkeep(from, msg.Renewed{Term: m.Term, Lease: msg.Lease{Asked: m.Now}, Now: v.site.Now}, whyOver)
	case v.grants() && (v.vote.term.IsZero() || v.vote.term == m.Term): // rules 4 and 7
		if !v.trusts(from, m) {
			m.Memo = nil
		}
		v.renewVote(c, m)
	case v.claim.term.IsZero() || m.Number >= v.claim.number:
		v.claim = c
	}
}

// renewVote accepts a renewal, even below base (rule 4).
func (v *voter) renewVote(c claim, m msg.Renew) {
	if v.vote.term != c.term {
		v.ballot++
		v.vote = vote{term: c.term, ballot: v.ballot}
	}
	v.vote.expiry = max(v.vote.expiry, v.site.Now.Add(v.site.TTL)) // rule V7
	v.vote.ceiling = max(v.vote.ceiling, c.number+msg.Block)
	v.vote.renewed, v.vote.owner = true, c.from
	v.vote.move = max(v.vote.move, c.move)
	v.promise(v.vote.ceiling)
	v.site.Upkeep(c.from, msg.Renewed{
		Term: c.term, Ceiling: v.vote.ceiling, Lease: c.Lease(v.site.Now.Add(v.site.TTL)), Eldest: v.eldest(c.from), Now: v.site.Now,
		Memo: v.store(m.Memo), Inside: v.ledger.answer(v.vote.ballot, c.number, m.Gone),
	}, whyRenewed)
}

// eldest names the request that has waited longest, as far as this voter knows. The
// owner's own is none: if it is not served, the owner knows best.
func (v *voter) eldest(owner int) algo.Stamp {
	if i := v.site.Queue.LowestBut(owner); i >= 0 {
		return v.site.Queue.Of(i).Stamp
	}
	return algo.Stamp{}
}

// receiveStay lets a sharer stay for longer (rule 30). A sharer whose clock stood still
// with its machine is told that its hold is over.
func (v *voter) receiveStay(from int, m msg.Stay) {
	switch {
	case !v.grants(): // rule 33
		if v.site.Votes && len(v.ledger.Sharers) < site.MaxKnown {
			v.ledger.record(from, m)
			if m.Ticket != nil {
				v.stubs.record(from, *m.Ticket)
			}
		}
	case !v.stubs.admit(from, m.Ticket):
	case v.latest.alone && m.Number < v.latest.number:
		v.site.Upkeep(from, msg.Stayed{Number: m.Number, Lease: msg.Lease{Asked: m.Now}}, whyOver)
	default:
		v.ledger.grant(from, m, &v.vote)
	}
}

// departed forgets that a peer had the token, since its index will be used again. The
// vote goes on (rule 19).
func (v *voter) departed(i int) {
	if v.vote.owner == i {
		v.vote.owner = -1
	}
}

// promises returns what binds the next incarnation (rules 7 and 33).
func (v *voter) promises() algo.Promise {
	m := algo.Promise{Lock: v.site.Name, Term: v.vote.term, Ballot: v.vote.ballot, Ceiling: v.vote.ceiling, Expiry: v.vote.expiry}
	v.ledger.save(&m)
	m.Stubs = slices.Clone(v.stubs.list)
	return m
}

// restore takes over a promise of the last incarnation.
func (v *voter) restore(m algo.Promise) {
	v.ballot = max(v.ballot, m.Ballot)
	if m.Expiry > v.site.Now { // else its ceiling is not above the floor
		v.vote = vote{term: m.Term, ballot: m.Ballot, ceiling: m.Ceiling, expiry: m.Expiry, owner: v.site.Index(m.Term.Peer)}
	}
	v.ledger.restore(m)
	v.stubs.list = slices.Clone(m.Stubs)
	v.stubs.expire()
	v.tidy()
}

// tidy drops the denial of a vote that has ended.
func (v *voter) tidy() {
	if v.ledger.denied.ballot != v.vote.ballot {
		v.ledger.denied = denial{}
	}
}

func (v *voter) idle() bool {
	return v.vote.term.IsZero() && v.claim.term.IsZero() && len(v.ledger.Sharers) == 0 && len(v.stubs.list) == 0
}

func (v *voter) setAlarm(a *site.Alarm) {
	if !v.vote.term.IsZero() {
		a.SetLease(v.vote.expiry)
	}
	if !v.claim.term.IsZero() {
		a.Set(v.claim.Got.Add(v.site.TTL))
	}
	if v.site.Votes && v.site.Now < v.abstains && (!v.claim.term.IsZero() || !v.site.Queue.Empty()) {
		a.Set(v.abstains)
	}
	if !v.site.Queue.Empty() {
		a.Set(v.joins)
	}
	v.ledger.SetAlarm(a)
	v.stubs.setAlarm(a)
}
