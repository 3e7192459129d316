package relay

import (
	"fmt"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
	"github.com/conchlock/conch/algo/relay/internal/site"
	"github.com/conchlock/conch/algo/relay/internal/voter"
)

// lock is one lock as this peer knows it. It gives each input to the parts that it
// concerns.
type lock struct {
	scope
	voter     voter.Voter
	candidate candidate
	owner     owner
	stays     stays
	carrier   carrier
	tries     tries

	wake   algo.Instant // when this lock needs to look at the clock
	place  int          // in wakes, or -1
	parked *msg.Member  // for which it is parked, or nil
}

// connect points the parts of a new or copied lock at their process and at each other.
func (l *lock) connect(p *Process) {
	s, o := &l.scope, &l.owner
	s.Process, s.loopback = p, l
	s.site.Connect(&p.site, l)
	l.candidate.scope, l.stays.scope = s, s
	s.hearsay.scope = s
	o.scope, o.room.scope, o.memo.scope = s, s, s
	o.voter, o.candidate, o.stays = &l.voter, &l.candidate, &l.stays
	l.tries.scope, l.tries.lock = s, l
	l.carrier.scope = s
	l.carrier.owner, l.carrier.stays, l.stays.carrier = o, &l.stays, &l.carrier
}

// step takes one input. It does what the clock says is due (rule 15), then handles the
// input, and then does what follows.
func (l *lock) step(in algo.Input) {
	l.parked = nil
	if l.carrier.handle(&in) || l.isLate(&in) {
		in = algo.Input{}
	}
	if in.Kind == algo.Release {
		l.stays.expire()
		l.owner.expire()
		// The hold ends before this peer's voter can grant a claim, which would extend it.
		l.stays.leave(in.Token)
		l.owner.leave()
	}
	l.expire()
	l.handle(&in)
	for l.voter.Act() || l.owner.win() || l.owner.act() || l.keepStays() || l.carrier.act() || l.tries.act() {
	}
	l.stays.answer(l.owner.owns && !l.owner.memo.refused())
	l.owner.takeSeat()
	l.voter.Finish()
	l.hearsay.connect(l.owner.owns || l.candidate.waits())
	l.candidate.tidy()
	l.schedule()
}

// isLate reports whether an input names a hold that is gone, while another one has the
// whole lock here.
func (l *lock) isLate(in *algo.Input) bool {
	return l.owner.inside && in.Token != 0 && in.Token != l.owner.latest && in.Kind != algo.Issue
}

func (l *lock) expire() {
	l.stays.expire()
	l.carrier.each((*carried).expire)
	l.voter.ExpireRecords()
	l.owner.expire()
	l.voter.ExpireVote()
	l.site.Queue.Expire()
	l.hearsay.expire()
	if l.candidate.isDue() {
		l.owner.room.callUnlinked()
	}
	l.candidate.repeat()
	l.tries.expire()
}

func (l *lock) handle(in *algo.Input) {
	switch in.Kind {
	case algo.Acquire:
		l.acquire(in.Share)
	case algo.Cancel:
		l.candidate.cancel()
	case algo.Try:
		l.tries.begin()
	case algo.Read:
		if l.owner.inside {
			l.owner.read()
		} else {
			l.stays.read(in.Token)
		}
	case algo.Write:
		l.owner.write(in.Memo.Text)
	case algo.Stored:
		l.voter.Stored(in.Memo)
	case algo.Join:
		l.candidate.join(in.Share)
	case algo.Disband:
		l.candidate.joined = nil
	case algo.Downgrade:
		l.owner.downgrade(in.Share)
	case algo.Issue:
		l.carrier.issue(in.Token, in.Ticket.Key)
	case algo.Resume:
		l.carrier.resume(*in.Ticket)
	case algo.Stop:
		l.carrier.each((*carried).letGo)
	case algo.Receive:
		l.Receive(l.site.Index(in.From), in.Message)
	case algo.Contact:
		i := l.site.Index(in.From)
		l.candidate.linked(i)
		l.voter.Contact(i)
		l.owner.renewAgain(i)
		l.carrier.linked(i)
		l.owner.room.linked(i)
	case algo.Up:
		i := l.site.Index(in.From)
		l.candidate.linked(i)
		l.owner.renewAgain(i)
		l.carrier.linked(i)
	case algo.Down:
		l.candidate.unlinked()
	case algo.Leave:
		l.site.Queue.DropServed(in.From)
		l.voter.Leave(l.site.Index(in.From))
	}
}

// Receive handles a message. It implements site.Receiver.
func (l *lock) Receive(from int, m algo.Message) {
	l.voter.Receive(from, m)
	l.carrier.receive(from, m)
	switch m := m.(type) {
	case msg.Vote:
		l.candidate.receiveVote(from, m)
	case msg.Inquire:
		l.candidate.receiveInquire(from, m)
	case msg.Behind:
		l.candidate.receiveBehind(from, m)
	case msg.Renewed:
		l.owner.receiveRenewed(from, m)
	case msg.Token:
		l.owner.receiveToken(from, m)
	case msg.Stayed:
		l.stays.receiveStayed(from, m)
	case msg.Wait:
		l.stays.receiveWait(from, m)
	case msg.Left:
		l.owner.room.Remove(m.Number)
	case msg.Stays:
		l.tries.receiveStays(m)
		l.owner.receiveStays(m)
	case msg.Try:
		l.tries.receiveTry(from, m)
	case msg.Taken:
		l.tries.receiveTaken(m)
	case msg.Next:
		l.hearsay.add(from, m)
	case msg.Cancel:
		l.hearsay.receiveCancel(from, m)
	}
}

// acquire opens a request, or enters at once with a token that rests here (rule 14).
func (l *lock) acquire(share algo.Share) {
	if l.owner.inside || l.candidate.waits() {
		panic(fmt.Sprintf("relay: %s acquires %q twice", l.site.Self, l.site.Name))
	}
	l.candidate.wants = share
	if !l.owner.enterAgain() {
		l.owner.room.callAgain("")
		l.candidate.ask(false)
		l.candidate.fresh = !l.site.Votes
	}
}

// keepStays asks for more time for this peer's sharers (rule 30): with the term if the
// token is here, and otherwise for each of them.
func (l *lock) keepStays() bool {
	if l.owner.owns {
		return l.stays.needTime() && l.owner.prolong()
	}
	return l.stays.renew()
}

// dropOld forgets what earlier incarnations of a peer have asked for or named. The next
// one may be on another machine, and have another clock (section 2).
func (l *lock) dropOld(i int) {
	l.site.Queue.Remove(i)
	l.hearsay.drop(func(e rumor) bool { return e.voter == i })
	l.tries.dropOld(i)
	l.voter.DropOld(i)
	if i < len(l.owner.support) {
		l.owner.support[i].eldest = algo.Stamp{}
	}
}

// waitsFor returns the peers that can advance the open request: the owner if this peer's
// voter knows it, the sharers that leave no room, or the voters whose support is missing.
func (l *lock) waitsFor() []algo.PeerName {
	o, c, v := &l.owner, &l.candidate, l.voter.View().Vote()
	switch {
	case o.owns && !o.room.fits(c.wants):
		return o.room.others()
	case o.owns:
		return l.site.OtherVoters(func(i int) bool { return o.support[i].deadline.Sub(l.site.Now) < l.site.TTL/2 })
	case !v.Term.IsZero() && v.Owner >= 0 && v.Owner != l.site.Me:
		return []algo.PeerName{l.site.Names[v.Owner]}
	}
	return l.site.OtherVoters(func(i int) bool { return !c.hasVote(i) })
}

// idle says that nothing is lost if the lock is forgotten.
func (l *lock) idle() bool {
	return l.owner.idle() && l.voter.Idle() && !l.candidate.waits() && len(l.stays.list)+len(l.carrier.list) == 0 &&
		l.site.Queue.Empty() && len(l.hearsay.list)+len(l.tries.list) == 0
}

// nextWake returns the next instant at which the clock changes anything.
func (l *lock) nextWake() algo.Instant {
	a := site.Alarm{Now: l.site.Now, At: algo.Never, Parked: l.parked != nil}
	l.site.Queue.SetAlarm(&a)
	l.hearsay.setAlarm(&a)
	l.voter.SetAlarm(&a)
	l.candidate.setAlarm(&a)
	l.owner.setAlarm(&a)
	l.stays.setAlarm(&a)
	l.carrier.setAlarm(&a)
	l.tries.setAlarm(&a)
	return a.At
}
