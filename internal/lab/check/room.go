package check

import (
	"fmt"
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/lab/history"
	"github.com/conchlock/conch/internal/text/words"
)

// shares says that two holds take parts of a lock that has the same number of them for both.
func (h *hold) shares(other *hold) bool {
	return !h.share.Whole() && !other.share.Whole() && h.share.Of == other.share.Of
}

// fits says that two holds may be inside together, as far as there are parts for both: they
// share the lock, and since the entry of either a resource still lets the other in.
func (h *hold) fits(other *hold) bool {
	return h.shares(other) && h.token >= other.lowest && other.token >= h.lowest
}

// limited says that a hold takes parts of a lock that has a limited number of them.
func (h *hold) limited() bool { return !h.share.Whole() && h.share.Of != algo.Many }

// clash says why two holds that share the lock do not fit.
func (h *hold) clash(other *hold) string {
	if h.token > other.token {
		h, other = other, h
	}
	switch {
	case h.share.Whole() || other.share.Whole():
		return ""
	case !h.shares(other):
		return fmt.Sprintf("; one takes the lock for %s, the other for %s", parts(h.share.Of), parts(other.share.Of))
	}
	return fmt.Sprintf("; since %s entered, resources refuse tokens below %d", other.peer, other.lowest)
}

func parts(of uint32) string {
	if of == algo.Many {
		return "one that any number can share"
	}
	return fmt.Sprintf("one of %d parts", of)
}

// downgrade lets others in beside h, which keeps a share of the lock from e on. It returns
// the hold of that share.
func (c *checker) downgrade(l *lock, t *turn, h *hold, e *history.Merged) *hold {
	c.end(l, t, h, exited, e)
	rest := newHold(e)
	rest.lowest, rest.entry, rest.took, rest.deadline = h.lowest, h.entry, h.took, h.deadline
	c.enter(l, t, rest, e.Past)
	return rest
}

// crowd is a hold and those that it fits with, which may all have been inside at once. They
// take more parts than the lock has.
type crowd struct {
	lock   *lock
	last   *hold
	beside []*hold
	tries  int
}

// crowdsMax bounds how many are kept, and triesMax how long one is looked at.
const (
	crowdsMax = 10_000
	triesMax  = 100_000
)

// room checks that there are parts for h beside those that may still be inside, as far as
// messages tell. If there are not, the clocks may show that some were over.
func (c *checker) room(l *lock, h *hold, beside []*hold) {
	if !h.limited() || parted(beside)+uint64(h.share.Take) <= uint64(h.share.Of) {
		return
	}
	over := func(x *hold) bool { return x.ended != notYet && c.overBefore(x, h) }
	for _, x := range beside {
		if over(x) { // as far as is known now; the end of the record decides
			c.pending = append(c.pending, pending{l, &pair{a: x, b: h, done: true}})
		}
	}
	l.frontier = slices.DeleteFunc(l.frontier, func(x *hold) bool {
		gone := x.fits(h) && over(x)
		if gone {
			l.follow(h, x)
		}
		return gone
	})
	beside = slices.DeleteFunc(beside, over)
	switch {
	case parted(beside)+uint64(h.share.Take) <= uint64(h.share.Of):
	case len(c.crowds) < crowdsMax:
		c.crowds = append(c.crowds, crowd{lock: l, last: h, beside: beside})
	default:
		c.tooMany(l, beside[0], h)
	}
}

// parted counts the parts that holds take.
func parted(holds []*hold) (n uint64) {
	for _, h := range holds {
		n += uint64(h.share.Take)
	}
	return n
}

// crowd judges a crowd when all is known. If some of it that take too many parts were inside
// at once, two by two, then they all were at one moment.
func (c *checker) crowd(x *crowd) {
	proven := x.among([]*hold{x.last}, x.beside, func(a, b *hold) bool { return a.meets(b).together() || b.meets(a).together() })
	if proven != nil {
		who, lines := tell(proven)
		c.violation(exclusion, x.lock.name, lines, "%s are inside at once, and take %d parts of a lock that has %d", who, parted(proven), x.last.share.Of)
		return
	}
	x.tries = 0
	before := func(a, b *hold) bool {
		return a.ended != unended && b.past.Has(a.endWho, a.endIndex) || c.overBefore(a, b)
	}
	possible := x.among([]*hold{x.last}, x.beside, func(a, b *hold) bool { return !before(a, b) && !before(b, a) })
	if possible != nil || x.tries > triesMax {
		who, lines := tell(append([]*hold{x.last}, x.beside...))
		c.doubt(exclusion, x.lock.name, lines, "no message says that %s were not inside at once, and they take more than the %d parts of the lock", who, x.last.share.Of)
	}
}

// meets returns the pair of two holds that share a lock and have ended.
func (a *hold) meets(b *hold) *pair {
	p := &pair{a: a, b: b, after: b.past.Has(a.who, a.index)}
	if a.ended == exited {
		p.saw[0] = a.left.Has(b.who, b.index)
	}
	if b.ended == exited {
		p.saw[1] = b.left.Has(a.who, a.index)
	}
	return p
}

// among looks for holds that take more parts than there are, of which each two are related: some
// are chosen, and others can be added from the rest.
func (x *crowd) among(chosen, rest []*hold, related func(a, b *hold) bool) []*hold {
	if parted(chosen) > uint64(x.last.share.Of) {
		return chosen
	}
	for i, h := range rest {
		if x.tries++; x.tries > triesMax || parted(chosen)+parted(rest[i:]) <= uint64(x.last.share.Of) {
			return nil
		}
		if slices.ContainsFunc(chosen, func(y *hold) bool { return !related(y, h) }) {
			continue
		}
		if found := x.among(append(slices.Clip(chosen), h), rest[i+1:], related); found != nil {
			return found
		}
	}
	return nil
}

// tell names holds, and the lines with which they began and ended.
func tell(holds []*hold) (string, []history.Pos) {
	var names []string
	var lines []history.Pos
	for _, h := range holds {
		names = append(names, fmt.Sprintf("%s (token %d)", h.peer, h.token))
		if lines = append(lines, h.enter); h.end.File != "" {
			lines = append(lines, h.end)
		}
	}
	return words.Join(names, "and"), lines
}
