package check

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/lab/history"
	"github.com/conchlock/conch/internal/trace"
)

// hold is a peer's stay in the critical section, with the whole lock or a share of it. One
// that is downgraded is two holds: the first ends where the second begins.
type hold struct {
	who    int
	peer   algo.PeerName
	token  algo.Token
	lowest algo.Token // since the entry, resources refuse what is below
	share  algo.Share
	took   algo.Share  // at its entry
	entry  history.Pos // the enter event
	enter  history.Pos // the event with which it began: the same, or an extend
	index  uint64      // of that event
	blind  bool        // what happened before is not wholly recorded
	hidden bool        // Nobody works under it so far. It excludes others all the same.
	at     time.Time
	called time.Time // when it was asked for; zero if that is not recorded

	leased   bool
	deadline time.Time // when the lease runs out, by the peer's clock

	journey *journey // It is nil unless the hold has a ticket.

	ended    ending
	end      history.Pos
	endWho   int // It differs from who if the hold has moved.
	endIndex uint64
	over     time.Time // when it was over at the latest, by the peer's clock; zero: it does not say

	pairs []*pair // those not yet judged

	past      history.Past // what happened before it began; only if it shares the lock, or is not ordered after all of the frontier
	left      history.Past // what happened before it ended; only if it has a part of a limited number
	behind    []*hold      // those that this one took off the frontier
	forgotten bool         // there were such, but they are not kept any more
}

// ending is how a hold came to its end.
type ending uint8

const (
	notYet  ending = iota
	exited         // with an exit
	lost           // it was lost: when the lease ran out, or at end, whichever came first
	died           // with its peer; the end lies somewhere before endIndex, and the lease, if any, lasted on
	unseen         // somewhere in a hole of the record
	unended        // the record ends first
)

// entry is what is kept of every entry, to find tokens that come twice.
type entry struct {
	token  algo.Token
	who    int
	index  uint64        // of the enter event
	at     int64         // nanoseconds of the wall clock
	waited time.Duration // since its call
	pos    history.Pos
	took   algo.Share // at its beginning
	share  algo.Share // at its end
	clean  bool       // ended with an exit, and its caller knew of it
	gone   bool       // ended with its peer
	lost   bool
	hidden bool   // as in hold
	blind  bool   // as in hold
	owner  string // of the reservation that it begins, or under which it is a step
}

// counts returns what a hold adds to the totals.
func (h *hold) counts() int {
	if h.hidden {
		return 0
	}
	return 1
}

func newHold(e *history.Merged) *hold {
	h := &hold{who: e.Who, endWho: e.Who, peer: e.Peer, token: e.Token, lowest: cmp.Or(e.Lowest, e.Token), share: e.Share, took: e.Share,
		entry: e.Pos, enter: e.Pos, index: e.Index, blind: e.Past.Blind, at: e.At, hidden: e.Hidden}
	if e.Lease > 0 {
		h.lease(e)
	}
	return h
}

// enter begins a hold and compares it with earlier ones.
//
// Of those the frontier is enough: the holds that no other hold is known to
// have followed. If every hold of the frontier ended before this one began,
// then so did all that they followed; and if this one overlaps any hold at
// all, it is not ordered after one of the frontier either. But the clocks may
// say that this one was over before one of the frontier began; see behind. And
// one that shares the lock may be inside beside one of the frontier, so it is
// compared with those that this one has followed, too.
func (c *checker) enter(l *lock, t *turn, h *hold, past history.Past) {
	t.holds = append(t.holds, h)
	remembered := !h.share.Whole()
	if remembered {
		h.past = past.Clone()
	}
	var beside []*hold
	l.frontier = slices.DeleteFunc(l.frontier, func(earlier *hold) bool {
		if earlier.ended != notYet && past.Has(earlier.endWho, earlier.endIndex) {
			l.follow(h, earlier)
			return true
		}
		if !remembered {
			h.past, remembered = past.Clone(), true
		}
		over := c.meet(l, earlier, h, &beside)
		if over {
			l.follow(h, earlier)
		}
		return over
	})
	c.room(l, h, beside)
	l.frontier = append(l.frontier, h)
	c.bound(l, h)
}

// meet compares h with an earlier hold that no message puts before it, and reports
// whether the clocks do. It adds to beside those that may be inside together with h.
func (c *checker) meet(l *lock, earlier, h *hold, beside *[]*hold) bool {
	after := h.past.Has(earlier.who, earlier.index)
	switch {
	case earlier.fits(h):
		if h.limited() {
			*beside = append(*beside, earlier)
		}
	case earlier.ended != notYet && c.overBefore(earlier, h):
		// As far as is known now; the end of the record decides.
		c.pending = append(c.pending, pending{l, &pair{a: earlier, b: h, after: after, done: true}})
		return true
	default:
		// In this order of events, an end that was not seen yet comes later.
		c.pair(l, &pair{a: earlier, b: h, after: after})
	}
	if after || h.share.Whole() {
		return false
	}
	for _, x := range earlier.behind {
		if !h.past.Has(x.endWho, x.endIndex) {
			c.meet(l, x, h, beside)
		}
	}
	if earlier.forgotten {
		c.tooMany(l, earlier, h)
	}
	return false
}

// bound keeps the frontier short after h has joined it.
func (c *checker) bound(l *lock, h *hold) {
	switch {
	case len(l.frontier) <= frontierMax, !h.share.Whole() && len(l.frontier) <= sharersMax:
		return
	case !h.share.Whole():
		c.tooMany(l, l.frontier[0], h)
	}
	l.frontier = l.frontier[1:] // long past the first findings, unless the clocks clear them all
	l.crowded = true
}

// follow notes that h takes earlier off the frontier.
func (l *lock) follow(h, earlier *hold) {
	h.behind = append(h.behind, earlier)
	if l.trail = append(l.trail, earlier); len(l.trail) > trailMax {
		oldest := l.trail[0]
		oldest.behind, oldest.forgotten = nil, oldest.behind != nil
		l.trail = l.trail[1:]
	}
}

// trailMax bounds how many holds are kept once they are off the frontier.
const trailMax = 100_000

// frontierMax bounds the work on a lock that is broken beyond repair. Of holds that
// share a lock there can be more: those that come later need not know that they have left.
const (
	frontierMax = 64
	sharersMax  = 4096
)

// lease takes what an event says of how long the hold may last.
func (h *hold) lease(e *history.Merged) {
	h.leased = true
	if deadline := e.At.Add(e.Lease); deadline.After(h.deadline) {
		h.deadline = deadline
	}
}

// finish sets when a hold that has just ended was over. A peer that was killed
// was over when it was killed; but nobody knew that, so others had to wait for
// the lease.
func (h *hold) finish(e *history.Merged) {
	switch {
	case !h.leased:
	case h.journey != nil: // Its leases are compared one by one.
		if e != nil {
			h.over = e.At
		}
	case h.ended == exited, h.ended == lost && e.At.Before(h.deadline):
		h.over = e.At
	case h.ended == lost, h.ended == died:
		h.over = h.deadline
	}
}

// end ends a hold of t at e, which is nil if no event ends it.
func (c *checker) end(l *lock, t *turn, h *hold, how ending, e *history.Merged) {
	t.holds = slices.DeleteFunc(t.holds, func(x *hold) bool { return x == h })
	h.ended = how
	if e != nil {
		h.end, h.endWho, h.endIndex = e.Pos, e.Who, e.Index
		if h.limited() {
			h.left = e.Past.Clone()
		}
	}
	h.finish(e)
	if how == unseen {
		h.endIndex = math.MaxUint64 // it may have lasted beyond the hole
	}
	at, _ := l.search(h.token)
	for ; at < len(l.entries) && l.entries[at].token == h.token; at++ {
		if x := &l.entries[at]; x.pos == h.entry {
			x.clean, x.gone = how == exited && e.Reason != trace.GivenBack && !h.hidden, how == died || how == unended
			x.lost, x.share = how == lost, h.share
		}
	}
	c.breakOff(l, h, e)
	for _, p := range h.pairs {
		if e != nil && h == p.a {
			p.saw[0] = e.Past.Has(p.b.who, p.b.index)
		} else if e != nil {
			p.saw[1] = e.Past.Has(p.a.who, p.a.index)
		}
		c.judge(l, p)
	}
	h.pairs = nil
}

func (e ending) String() string {
	return [...]string{"is inside", "left", "lost its hold", "died inside", "was inside where its record has a hole", "is inside where its record ends"}[e]
}
