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
	h.journey = &journey{hold: h, leases: map[int]time.Time{h.who: h.deadline}, carriers: map[int]bool{h.who: true}}
	l.journeys[h.token], l.moving = h.journey, append(l.moving, h.journey)
	return h.journey
}

// carry takes a lease for a hold with a ticket, and the share that it has from then on.
func (c *checker) carry(l *lock, j *journey, e *history.Merged) {
	if j.left {
		return
	}
	if j.hold.ended != notYet {
		j = c.revive(l, j.hold, e)
	}
	if j.hold.share.Whole() && !e.Share.Whole() {
		j.hold = c.downgrade(l, new(turn), j.hold, e)
		j.hold.journey = j
	}
	j.carriers[e.Who] = true
	if j.hold.lease(e); e.At.Add(e.Lease).After(j.leases[e.Who]) {
		j.leases[e.Who] = e.At.Add(e.Lease)
	}
}

// revive goes on with a hold whose leases seemed to have run out. From e on, it is compared
// with the others again.
func (c *checker) revive(l *lock, old *hold, e *history.Merged) *journey {
	c.totals.Lost--
	c.broken = slices.DeleteFunc(c.broken, func(x Broken) bool { return x.Lock == l.name && x.Token == old.token })
	h, t := newHold(e), new(turn)
	if h.lowest, h.entry, h.since = old.lowest, old.entry, old.since; h.share == (algo.Share{}) {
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
