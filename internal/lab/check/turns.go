package check

import (
	"cmp"
	"slices"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/lab/history"
	"github.com/conchlock/conch/internal/trace"
)

// lock is what is known of one lock.
type lock struct {
	name  string
	turns []turn // by peer

	frontier []*hold  // see enter
	trail    []*hold  // that were on it last
	crowded  bool     // of so many holds at once, not every pair was kept
	entries  []entry  // by token, with those of hidden holds
	entered  int      // entries that are not hidden
	changes  []change // of its reservation

	journeys map[algo.Token]*journey
	moving   []*journey // These have not ended.

	sends     int
	upkeep    int
	waits     durations
	overtaken int

	left     time.Time // when it was last left, until the next entry
	handoffs durations
	costs    []int // messages of each entry
}

// search returns where the first entry with a token is, or would be.
func (l *lock) search(token algo.Token) (at int, found bool) {
	return slices.BinarySearchFunc(l.entries, token, func(x entry, t algo.Token) int { return cmp.Compare(x.token, t) })
}

// turn is where one peer is with one lock: idle, asking, or inside. It holds
//
//	request -> cancel, or enter -> extend ... -> exit or lost
//
// and nothing else, except that a peer may ask again beside its holds that share
// the lock. unseen says that events are missing, so that any of them may come next.
type turn struct {
	asking bool
	hidden bool // The request is.
	unseen bool
	holds  []*hold // inside: one, or several that share the lock

	request   history.Pos
	stamp     algo.Stamp
	at        time.Time
	asked     *history.Past // what happened before the request, if that is for a share
	entered   algo.Time     // the Lamport time of its latest entry
	overtaken int           // entries with a younger stamp while asking

	entries  int
	requests int
	waited   time.Duration
	unpaid   []sent // messages that are in no entry's past yet, in order
}

// turn takes a request, a cancel, or the beginning or the end of a hold.
func (c *checker) turn(e *history.Merged) {
	if e.OfLine() { // Safety does not depend on lines.
		return
	}
	l := c.lock(e.Lock)
	t := &l.turns[e.Who]
	if c.follow(l, t, e) {
		return
	}
	switch e.Kind {
	case trace.Request:
		c.request(l, t, e)
	case trace.Cancel:
		if !t.asking && !t.unseen {
			c.violation(requests, l.name, []history.Pos{e.Pos}, "%s cancels a request that it has not made", e.Peer)
		}
		if !t.hidden {
			c.totals.Cancelled++
		}
		t.asking = false
	case trace.Enter:
		if !t.asking && !t.unseen {
			c.violation(requests, l.name, []history.Pos{e.Pos}, "%s enters without a request", e.Peer)
		}
		c.expireJourneys(l, e)
		h := newHold(e)
		for _, other := range slices.Clone(t.holds) {
			if !other.shares(h) {
				c.violation(exclusion, l.name, []history.Pos{other.enter, e.Pos}, "%s enters again before it has left", e.Peer)
				c.end(l, t, other, unseen, e)
			}
		}
		if !h.hidden {
			c.countEntry(l, t, h.share, e)
			l.handOff(t, e)
			if t.asking {
				l.wait(t, e)
			}
		}
		if t.asking {
			h.called = t.at
		}
		t.asking, t.entered = false, e.Clock
		c.token(l, h, e.Past, t.asked)
		c.enter(l, t, h, e.Past)
	case trace.Extend:
		c.extend(l, t, e)
		return // says nothing of what was unseen before
	case trace.Exit, trace.Lost:
		c.leave(l, t, e)
	}
	t.unseen = false
}

// countEntry counts a hold that its caller has got with e.
func (c *checker) countEntry(l *lock, t *turn, share algo.Share, e *history.Merged) {
	l.pay(e)
	l.entered++
	t.entries++
	if !share.Whole() {
		c.totals.Shared++
	}
}

func (c *checker) request(l *lock, t *turn, e *history.Merged) {
	switch {
	case t.asking:
		c.violation(requests, l.name, []history.Pos{t.request, e.Pos},
			"%s asks again, but its request %s was neither granted nor cancelled", e.Peer, t.stamp)
	case len(t.holds) > 0 && t.holds[0].share.Whole():
		c.violation(requests, l.name, []history.Pos{t.holds[0].enter, e.Pos}, "%s asks while it is inside", e.Peer)
	}
	t.asking, t.request, t.at, t.overtaken = true, e.Pos, e.At.Add(-e.Waited), 0
	t.stamp, t.hidden = e.Stamp(), e.Hidden
	// A caller that has joined another one's request is recorded in the step in which that one enters.
	if !e.Share.Whole() && e.Clock != t.entered {
		t.asked = new(e.Past.Clone())
	}
	if !e.Hidden {
		t.requests++
	}
}

// hold returns the hold that an event with this token is about: if none has that
// token, the one that has been inside for longest. It is nil if nobody is inside.
func (t *turn) hold(token algo.Token) *hold {
	if i := slices.IndexFunc(t.holds, func(h *hold) bool { return h.token == token }); i >= 0 {
		return t.holds[i]
	}
	if len(t.holds) > 0 {
		return t.holds[0]
	}
	return nil
}

// extend moves the end of a hold's lease, and takes note of what the hold keeps of the
// lock from then on.
func (c *checker) extend(l *lock, t *turn, e *history.Merged) {
	h := t.hold(e.Token)
	switch {
	case h == nil && !t.unseen:
		c.violation(requests, l.name, []history.Pos{e.Pos}, "%s may stay longer with token %d, but is not inside", e.Peer, e.Token)
	case h == nil:
	case e.Token != h.token:
		c.violation(tokens, l.name, []history.Pos{h.enter, e.Pos},
			"%s enters with token %d, but its %s says %d", e.Peer, h.token, e.Kind, e.Token)
	default:
		h.lease(e)
		if e.Share != (algo.Share{}) {
			c.downgrade(l, t, h, e)
		}
	}
}

// leave ends a hold, with an exit or because it was lost.
func (c *checker) leave(l *lock, t *turn, e *history.Merged) {
	h := t.hold(e.Token)
	if h == nil {
		if !t.unseen {
			c.violation(requests, l.name, []history.Pos{e.Pos}, "%s has an %s with token %d, but is not inside", e.Peer, e.Kind, e.Token)
		}
		return
	}
	if e.Token != h.token {
		c.violation(tokens, l.name, []history.Pos{h.enter, e.Pos},
			"%s enters with token %d, but its %s says %d", e.Peer, h.token, e.Kind, e.Token)
	}
	if e.Kind == trace.Exit {
		c.totals.Exits += h.counts()
		l.left = e.At
		c.end(l, t, h, exited, e)
	} else {
		c.totals.Lost += h.counts()
		c.end(l, t, h, lost, e)
	}
}

// abandon ends what a peer was doing with a lock because it died, or because
// the record has a hole.
func (c *checker) abandon(l *lock, who int, why ending, e *history.Merged) {
	t := &l.turns[who]
	if t.asking && !t.hidden && why == died {
		c.totals.RequestsDied++
	}
	t.asking = false
	for _, h := range slices.Clone(t.holds) {
		if why == died {
			c.totals.Died += h.counts()
		}
		c.end(l, t, h, why, e)
	}
}

// wait measures the request that e grants, and whom it overtakes: a request is
// overtaken once for every entry that a request with a younger stamp makes
// while it is open.
func (l *lock) wait(t *turn, e *history.Merged) {
	t.waited += l.waits.add(e.At.Sub(t.at))
	for who := range l.turns {
		other := &l.turns[who]
		if other != t && other.asking && other.stamp.Compare(t.stamp) < 0 {
			other.overtaken++
			l.overtaken = max(l.overtaken, other.overtaken)
		}
	}
}
