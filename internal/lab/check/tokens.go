package check

import (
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
		x := &l.entries[i]
		if !past.Has(x.who, x.index) {
			continue
		}
		if x.took.Excludes(h.took) || asked != nil && asked.Has(x.who, x.index) {
			c.violation(tokens, l.name, []history.Pos{x.pos, h.enter},
				"%s enters with token %d after %s did with token %d: tokens must grow", h.peer, h.token, c.names[x.who], x.token)
			break
		}
		first := &hold{who: x.who, peer: c.names[x.who], token: x.token, took: x.took, enter: x.pos, since: time.Unix(0, x.at)}
		c.overtaken = append(c.overtaken, pending{l, &pair{a: first, b: h}})
	}
	l.entries = slices.Insert(l.entries, at, entry{token: h.token, took: h.took, who: h.who, index: h.index, pos: h.enter, at: h.at.UnixNano()})
}

// stranger compares the tokens of two that share a lock, where only the clocks can say who
// entered first.
func (c *checker) stranger(l *lock, a, b *hold) {
	switch {
	case c.clocks.before(a.who, a.since, b.who, b.since):
		c.growth(l, a, b)
	case c.clocks.before(b.who, b.since, a.who, a.since):
		c.growth(l, b, a)
	}
}

// growth compares the tokens of two holds of which the first has entered first, where only the clocks
// show that, or show whether the second had been asked for by then.
func (c *checker) growth(l *lock, first, second *hold) {
	if !first.took.Excludes(second.took) && !c.clocks.before(first.who, first.since, second.who, second.called.Add(-1)) {
		return
	}
	if second.token < first.token {
		c.doubt(tokens, l.name, []history.Pos{first.enter, second.enter},
			"by the clocks of the traces %s entered with token %d after %s had with token %d: tokens must grow",
			second.peer, second.token, first.peer, first.token)
	}
}
