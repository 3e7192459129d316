package check

import (
	"slices"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/lab/history"
)

// Cost is what single entries of a lock cost. A message that is not upkeep counts
// for the first entry that it happened before: from entry to entry, the messages
// that led there and were in no earlier one's past. Where nobody else wants the
// lock, these are all messages of the request, and what the one before was still
// owed (a release, say). Where others wait, their requests are among them. What
// comes after the last entry counts in messages_per_entry only.
//
// Half of the entries take at most Median messages.
type Cost struct {
	Median int `json:"median"`
	Max    int `json:"max"`
}

// Handoff is how long it took from an exit to the next entry, if who entered had
// asked before that exit: by the wall clocks of the two peers, so on machines
// with different clocks it is off by their difference.
type Handoff struct {
	Count int   `json:"count"`
	Mean  int64 `json:"mean_ns"`
	Wait
}

// sent is what a peer sent about a lock in one step, as long as it is in no
// entry's past. A step's messages are one act: the first stands for all.
type sent struct {
	index uint64 // of the first message's event
	clock algo.Time
	n     int
}

// send notes a message that an entry is to pay for.
func (t *turn) send(e *history.Merged) {
	if last := len(t.unpaid) - 1; last >= 0 && t.unpaid[last].clock == e.Clock {
		t.unpaid[last].n++
		return
	}
	t.unpaid = append(t.unpaid, sent{e.Index, e.Clock, 1})
}

// pay counts what happened before the entry e, and before none that came earlier.
func (l *lock) pay(e *history.Merged) {
	n := 0
	for who := range l.turns {
		t := &l.turns[who]
		paid := 0
		for paid < len(t.unpaid) && e.Past.Has(who, t.unpaid[paid].index) {
			n += t.unpaid[paid].n
			paid++
		}
		t.unpaid = slices.Delete(t.unpaid, 0, paid)
	}
	l.costs = append(l.costs, n)
}

func (l *lock) cost() Cost {
	if len(l.costs) == 0 {
		return Cost{}
	}
	costs := slices.Sorted(slices.Values(l.costs))
	return Cost{Median: costs[(len(costs)-1)/2], Max: costs[len(costs)-1]}
}

// handOff measures from the last exit to the entry e of t, if it is one to the
// other.
func (l *lock) handOff(t *turn, e *history.Merged) {
	if !l.left.IsZero() && t.asking && t.at.Before(l.left) {
		l.handoffs.add(e.At.Sub(l.left))
	}
	l.left = time.Time{}
}

func (l *lock) handoff() Handoff {
	n := len(l.handoffs.all)
	return Handoff{Count: n, Mean: int64(l.handoffs.sum) / int64(max(n, 1)), Wait: l.handoffs.wait()}
}

// durations are measured by wall clocks.
type durations struct {
	all  []time.Duration
	sum  time.Duration
	back int // how many were negative, and are taken for 0
}

// add takes one, and returns what it is taken for.
func (s *durations) add(d time.Duration) time.Duration {
	if d < 0 {
		d = 0
		s.back++
	}
	s.all = append(s.all, d)
	s.sum += d
	return d
}

func (s *durations) wait() Wait {
	w := quantiles(s.all)
	w.ClockBack = s.back
	return w
}
