package check

import (
	"cmp"
	"slices"
	"time"

	"github.com/conchlock/conch/internal/lab/history"
	"github.com/conchlock/conch/internal/trace"
)

// This file judges reservations. Each change is made in an exclusive hold, so tokens put changes and
// entries into one order. Between a confirmed write and the next removal, only the owner may enter.
//
// A write whose confirmation was lost is not in the trace, and nobody has relied on it. A removal is
// recorded before it can take effect, so it is in the past of every entry that it has let in.

// change is a write that begins, renews or removes a reservation.
type change struct {
	trace.Event
	who int
	pos history.Pos
}

func (x *change) removes() bool { return x.Kind == trace.Remove || x.Kind == trace.Expire }

// reservation takes an admission, or a change of a reservation.
func (c *checker) reservation(e *history.Merged) {
	l := c.lock(e.Lock)
	if e.Kind.Reveals() {
		c.reveal(l, e)
	}
	if e.Kind == trace.Reserve {
		c.totals.Reserved++
	}
	if e.Kind != trace.Admit && e.Kind != trace.Close { // A closed reservation still excludes others.
		l.changes = append(l.changes, change{e.Event, e.Who, e.Pos})
	}
}

// reveal counts a hidden hold as an entry.
func (c *checker) reveal(l *lock, e *history.Merged) {
	at, found := l.search(e.Token)
	if !found || !l.entries[at].hidden {
		return
	}
	x, t := &l.entries[at], &l.turns[e.Who]
	x.hidden, x.owner, x.blind = false, e.Owner, e.Past.Blind
	if h := t.hold(e.Token); h != nil && h.token == e.Token {
		h.hidden = false
	}
	if x.waited != unknownWait {
		t.waited += l.waits.add(x.waited)
	}
	c.countEntry(l, t, x.took, e)
}

// reservations judges the entries of a lock at the end of the record.
func (c *checker) reservations(l *lock) {
	slices.SortStableFunc(l.changes, func(a, b change) int { return cmp.Compare(a.Token, b.Token) })
	var latest *change
	rest := l.changes
	for i := range l.entries {
		x := &l.entries[i]
		for ; len(rest) > 0 && rest[0].Token < x.token; rest = rest[1:] {
			switch next := &rest[0]; {
			case latest != nil && latest.removes() && latest.Token == next.Token: // A step's renewal was recorded late.
			case latest != nil && !latest.removes() && next.Kind == trace.Expire:
				c.expiry(l, latest, next)
				fallthrough
			default:
				latest = next
			}
		}
		if latest == nil || latest.removes() || x.hidden || x.owner == latest.Owner {
			continue
		}
		const text = "%s enters with token %d, although the lock is reserved for another caller"
		if lines := []history.Pos{latest.pos, x.pos}; x.blind || c.untraced {
			c.doubt(exclusion, l.name, lines, text+", unless the end of the reservation is missing from the record", c.names[x.who], x.token)
		} else {
			c.violation(exclusion, l.name, lines, text, c.names[x.who], x.token)
		}
	}
}

// expiry compares a voter's removal with the time of the last confirmed write, which counts from no
// earlier than the entry of its hold. An unconfirmed renewal may have asked for less time.
func (c *checker) expiry(l *lock, written, removal *change) {
	at, found := l.search(written.Token)
	if !found {
		return
	}
	x, length := &l.entries[at], min(written.Lease, removal.Lease)
	if c.clocks.before(removal.who, removal.At, x.who, time.Unix(0, x.at).Add(length-length/100)) {
		c.doubt(exclusion, l.name, []history.Pos{written.pos, removal.pos},
			"by the clocks of the traces %s has removed a reservation of %s before its time was over", removal.Peer, length)
	}
}
