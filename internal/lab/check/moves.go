package check

import (
	"math"
	"slices"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/lab/history"
	"github.com/conchlock/conch/internal/trace"
)

// journey is the way of a hold with a ticket, whose events are joined by their token. The
// hold belongs to no peer: it lasts until its first exit or loss at any of them, or until all
// their leases have run out. That a peer lets it go, stops or dies does not end it.
type journey struct {
	hold     *hold
	leases   map[int]time.Time // Each is by the clock of its peer.
	carriers map[int]bool      // These peers have not let it go.
	left     bool              // Its program is out. Peers that do not know may still renew it.

	resumed    map[int]bool     // These peers have resumed it.
	movedFirst bool             // It was downgraded by a peer that had resumed it.
	grown      map[int]newShare // These peers carry it with too large a share. See checkShare.
}

// newShare is an event that gives a hold a larger share than it had.
type newShare struct {
	pos   history.Pos
	share algo.Share
}

// follow takes an event if it is about a hold with a ticket, and reports whether it is.
func (c *checker) follow(l *lock, t *turn, e *history.Merged) bool {
	j := l.journeys[e.Token]
	switch e.Kind {
	case trace.Request, trace.Cancel, trace.Enter:
		return false
	case trace.Ticket, trace.LetGo, trace.Resume:
		if j == nil {
			j = c.depart(l, t, e)
		}
	}
	if j == nil {
		return false
	}
	switch e.Kind {
	case trace.Resume:
		c.totals.Moves++
		c.carry(l, j, e)
	case trace.Extend:
		c.carry(l, j, e)
	case trace.LetGo:
		delete(j.carriers, e.Who)
	case trace.Exit, trace.Lost:
		if g, ok := j.grown[e.Who]; ok && e.Kind == trace.Exit && !j.left {
			c.hasGrown(l, j.hold, e.Peer, g)
		}
		if j.left = true; j.hold.ended == notYet {
			l.arrive(j)
			c.leave(l, &turn{holds: []*hold{j.hold}}, e)
		}
	}
	return true
}

// depart begins the journey of a hold.
func (c *checker) depart(l *lock, t *turn, e *history.Merged) *journey {
	h := t.hold(e.Token)
	if h == nil || h.token != e.Token {
		if !e.Past.Blind && !c.peers[e.Who].everUnseen {
			c.violation(tokens, l.name, []history.Pos{e.Pos}, "%s %s with token %d, but there is no such hold that can move", e.Peer, trace.Phrase(&e.Event), e.Token)
		}
		l.journeys[e.Token] = &journey{hold: &hold{ended: unseen}, left: true}
		return l.journeys[e.Token]
	}
	t.holds = slices.DeleteFunc(t.holds, func(x *hold) bool { return x == h })
	h.journey = &journey{
		hold: h, leases: map[int]time.Time{h.who: h.deadline}, carriers: map[int]bool{h.who: true},
		resumed: map[int]bool{}, grown: map[int]newShare{},
	}
	l.journeys[h.token], l.moving = h.journey, append(l.moving, h.journey)
	return h.journey
}

// carry takes a lease for a hold with a ticket, and the share that it has from then on.
func (c *checker) carry(l *lock, j *journey, e *history.Merged) {
	if j.left {
		return
	}
	c.checkShare(l, j, e)
	if j.hold.ended != notYet {
		j = c.revive(l, j.hold, e)
	}
	if e.Kind == trace.Resume {
		j.resumed[e.Who] = true
	}
	if j.hold.share.Whole() && !e.Share.Whole() {
		j.hold = c.downgrade(l, new(turn), j.hold, e)
		j.hold.journey, j.movedFirst = j, j.resumed[e.Who]
	}
	j.carriers[e.Who] = true
	if j.hold.lease(e); e.At.Add(e.Lease).After(j.leases[e.Who]) {
		j.leases[e.Who] = e.At.Add(e.Lease)
	}
}

// checkShare reports a violation if e gives the hold a larger share than it had.
//
// There is one exception. A program may try several peers in turn, and downgrade its hold at the
// last. One of the earlier attempts, for the whole lock, can still be accepted after that. The
// trace does not number the attempts, so this is a violation only if the program then unlocks at
// that peer, which shows that it has used the attempt.
func (c *checker) checkShare(l *lock, j *journey, e *history.Merged) {
	if e.Kind == trace.Resume {
		delete(j.grown, e.Who)
	}
	switch h := j.hold; {
	case !h.outgrownBy(e):
	case !j.movedFirst:
		c.hasGrown(l, h, e.Peer, newShare{e.Pos, e.Share})
	case e.Past.Has(h.who, h.index):
		j.grown[e.Who] = newShare{e.Pos, e.Share}
	}
}

// outgrownBy reports whether a resume or an extend takes more than the hold's share, or a share of
// another limit.
func (h *hold) outgrownBy(e *history.Merged) bool {
	if h.share.Whole() || e.Kind == trace.Extend && e.Share == (algo.Share{}) {
		return false
	}
	return e.Share.Of != h.share.Of || e.Share.Take > h.share.Take
}

func (c *checker) hasGrown(l *lock, h *hold, peer algo.PeerName, g newShare) {
	now := "the whole lock"
	if !g.share.Whole() {
		now = "share " + g.share.String()
	}
	c.violation(exclusion, l.name, []history.Pos{h.enter, g.pos},
		"%s goes on with token %d and %s, but that hold had share %s: a share cannot grow", peer, h.token, now, h.share)
}

// revive goes on with a hold whose leases seemed to have run out. From e on, it is compared
// with the others again.
func (c *checker) revive(l *lock, old *hold, e *history.Merged) *journey {
	c.totals.Lost--
	c.broken = slices.DeleteFunc(c.broken, func(x Broken) bool { return x.Lock == l.name && x.Token == old.token })
	h, t := newHold(e), new(turn)
	if h.lowest, h.entry, h.took = old.lowest, old.entry, old.took; h.share == (algo.Share{}) {
		h.share = old.share
	}
	c.enter(l, t, h, e.Past)
	return c.depart(l, t, e)
}

// ranOut reports whether, by the clocks, all leases of a journey had ended at a peer's time.
func (c *checker) ranOut(j *journey, who int, at time.Time) bool {
	for carrier, deadline := range j.leases {
		if !c.clocks.before(carrier, deadline, who, at) {
			return false
		}
	}
	return true
}

// expireJourneys ends the holds whose leases have run out before an entry, so that they need
// not be compared with every later one.
func (c *checker) expireJourneys(l *lock, e *history.Merged) {
	for _, j := range slices.Clone(l.moving) {
		if c.ranOut(j, e.Who, e.At) {
			c.strand(l, j, lost)
		}
	}
}

// finishJourneys ends the holds that are left at the end of the record.
func (c *checker) finishJourneys(l *lock) {
	for _, j := range slices.Clone(l.moving) {
		if len(j.carriers) > 0 {
			c.strand(l, j, unended)
		} else {
			c.strand(l, j, lost)
		}
	}
}

// strand ends a hold without an event, so no message can tell of its end.
func (c *checker) strand(l *lock, j *journey, how ending) {
	if how == lost {
		c.totals.Lost++
	} else {
		c.totals.Inside++
	}
	l.arrive(j)
	j.hold.endIndex = math.MaxUint64
	c.end(l, new(turn), j.hold, how, nil)
}

func (l *lock) arrive(j *journey) {
	l.moving = slices.DeleteFunc(l.moving, func(x *journey) bool { return x == j })
}
