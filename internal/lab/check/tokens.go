package check

import (
	"math"
	"slices"
	"time"

	"github.com/conchlock/conch/internal/lab/history"
)

// This file judges fencing tokens. A hold's token is larger than the tokens of all holds that had
// entered before it was asked for, and of all earlier holds that exclude it. So only sharers that wait
// at the same time, and have room beside each other, may enter in any order.

// token keeps h's token and compares it with those that came before. Past is what happened before
// its entry, and asked what happened before its request, or nil if that is not recorded. The
// frontier does not suffice for that: a hold that the clocks have put behind another may be the one
// that h knew of.
func (c *checker) token(l *lock, h *hold, past history.Past, asked *history.Past) {
	at, found := l.search(h.token)
	if found {
		c.violation(tokens, l.name, []history.Pos{l.entries[at].pos, h.enter},
			"token %d was given twice, to %s and to %s", h.token, c.names[l.entries[at].who], h.peer)
	}
	for i := len(l.entries) - 1; i >= at && !found; i-- {
		if x := &l.entries[i]; past.Has(x.who, x.index) && (x.took.Excludes(h.took) || asked != nil && asked.Has(x.who, x.index)) {
			c.violation(tokens, l.name, []history.Pos{x.pos, h.enter},
				"%s enters with token %d after %s did with token %d: tokens must grow", h.peer, h.token, c.names[x.who], x.token)
			break
		}
	}
	x := entry{token: h.token, took: h.took, who: h.who, index: h.index, pos: h.enter, at: h.at.UnixNano(), waited: unknownWait, hidden: h.hidden, blind: h.blind}
	if !h.called.IsZero() {
		x.waited = h.at.Sub(h.called)
	}
	l.entries = slices.Insert(l.entries, at, x)
}

// unknownWait is longer than any wait, and stands for one whose request is not recorded.
const unknownWait = time.Duration(math.MaxInt64 / 2)

// growth compares the tokens of two holds of the whole lock that only the clocks have put in order.
func (c *checker) growth(l *lock, first, second *hold) {
	if !first.took.Whole() || !second.took.Whole() {
		return
	}
	if second.token < first.token {
		c.outOfOrder(l, &entry{token: first.token, who: first.who, pos: first.enter}, &entry{token: second.token, who: second.who, pos: second.enter})
	}
}

// sharedTokens compares by the clocks the tokens of every two holds of which one or both share the lock.
// The order of sharers is not transitive, so it is not enough to compare neighbours.
func (c *checker) sharedTokens(l *lock) {
	if c.clockWentBack || !slices.ContainsFunc(l.entries, func(x entry) bool { return !x.took.Whole() }) {
		return
	}
	var higher []*entry // for each peer and share, the earliest entry among those with higher tokens
	for i := len(l.entries) - 1; i >= 0; i-- {
		h := &l.entries[i]
		if k := slices.IndexFunc(higher, func(x *entry) bool { return c.precedes(x, h) }); k >= 0 {
			c.outOfOrder(l, higher[k], h)
		}
		if k := slices.IndexFunc(higher, func(x *entry) bool { return x.who == h.who && x.took == h.took }); k < 0 {
			higher = append(higher, h)
		} else if h.at < higher[k].at {
			higher[k] = h
		}
	}
}

// precedes reports whether the clocks show that h needs a higher token than x, if one of them is a sharer.
func (c *checker) precedes(x, h *entry) bool {
	moment := time.Unix(0, h.at-1)
	if !x.took.Excludes(h.took) {
		moment = moment.Add(-h.waited)
	}
	return (!x.took.Whole() || !h.took.Whole()) && c.clocks.before(x.who, time.Unix(0, x.at), h.who, moment)
}

// outOfOrder notes that by the clocks the second entry came later, and has the lower token.
func (c *checker) outOfOrder(l *lock, first, second *entry) {
	c.doubt(tokens, l.name, []history.Pos{first.pos, second.pos},
		"by the clocks of the traces %s entered with token %d after %s had with token %d: tokens must grow",
		c.names[second.who], second.token, c.names[first.who], first.token)
}
