package history

import (
	"iter"
	"maps"
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/trace"
)

// Hold is one hold of a lock. All its stays point to the same Hold, so the pointer can be a key.
type Hold struct {
	Lock  string
	Token algo.Token
	// Over says that the hold was released or lost. A hold that has ended in any other way, for
	// example with its peer, may still be resumed.
	Over bool

	latest *Stay // It is nil if the hold has ended.
}

// Stay is the part of a hold that is at one peer and has one share. A peer may not notice at once
// that a hold has moved on or is over, so a stay can overlap the next one and outlast its hold.
type Stay struct {
	*Hold
	Share algo.Share
}

// Change is what one event does to holds. All its stays are at the peer of that event.
type Change struct {
	// Left has the stays that end. They end before Began begins.
	Left []*Stay
	// Began is the stay that begins with an entry, a downgrade or a resume, and otherwise nil.
	Began *Stay
	// Ended has the holds that end. A hold that is not Over may end again, with a better reason.
	Ended []*Hold
}

// Holds yields each event with the change that it makes. The events must be in causal order, and
// may begin in the middle of a run: a hold whose entry is missing appears only if it is resumed.
func Holds(events iter.Seq[*Merged]) iter.Seq2[*Merged, Change] {
	return func(yield func(*Merged, Change) bool) {
		t := tracker{stays: map[int]map[string][]*Stay{}, movable: map[holdID]*Hold{}}
		for e := range events {
			if !yield(e, t.apply(e)) {
				return
			}
		}
	}
}

// tracker is the state of Holds.
type tracker struct {
	stays   map[int]map[string][]*Stay // These last, by peer and lock, the oldest first.
	movable map[holdID]*Hold
}

type holdID struct {
	lock  string
	token algo.Token
}

func (t *tracker) apply(e *Merged) (c Change) {
	id := holdID{e.Lock, e.Token}
	named := func(s *Stay) bool { return s.Token == e.Token }
	switch e.Kind {
	case trace.Enter:
		// If an earlier stay leaves no room for this one, the trace lacks its end.
		t.leave(&c, e.Who, e.Lock, func(s *Stay) bool { return s.Share.Whole() || e.Share.Whole() })
		t.begin(&c, e, &Hold{Lock: e.Lock, Token: e.Token})
	case trace.Extend:
		if s := t.find(e); s != nil && e.Share != (algo.Share{}) {
			t.replace(&c, e, s)
		}
	case trace.Ticket, trace.LetGo:
		if s := t.find(e); s != nil {
			t.movable[id] = s.Hold
		}
		if e.Kind == trace.LetGo {
			t.leave(&c, e.Who, e.Lock, named)
		}
	case trace.Resume:
		if t.movable[id] == nil {
			t.movable[id] = &Hold{Lock: e.Lock, Token: e.Token}
		}
		t.movable[id].latest = nil // The hold does not end with an earlier stay at this peer.
		t.leave(&c, e.Who, e.Lock, named)
		t.begin(&c, e, t.movable[id])
	case trace.Exit, trace.Lost:
		h := t.movable[id]
		if s := t.find(e); s != nil {
			h = s.Hold
		}
		if h != nil && !h.Over {
			h.Over, h.latest, c.Ended = true, nil, []*Hold{h}
		}
		t.leave(&c, e.Who, e.Lock, named)
	case trace.Start, trace.Stop, trace.Crash:
		for _, lock := range slices.Sorted(maps.Keys(t.stays[e.Who])) {
			t.leave(&c, e.Who, lock, func(*Stay) bool { return true })
		}
	}
	return c
}

// find returns the stay at the peer of e that has its lock and token, or nil.
func (t *tracker) find(e *Merged) *Stay {
	for _, s := range t.stays[e.Who][e.Lock] {
		if s.Token == e.Token {
			return s
		}
	}
	return nil
}

// begin begins a stay of a hold, which is where the hold is from now on unless it is over.
func (t *tracker) begin(c *Change, e *Merged, h *Hold) {
	c.Began = &Stay{Hold: h, Share: e.Share}
	if !h.Over {
		h.latest = c.Began
	}
	if t.stays[e.Who] == nil {
		t.stays[e.Who] = map[string][]*Stay{}
	}
	t.stays[e.Who][e.Lock] = append(t.stays[e.Who][e.Lock], c.Began)
}

// replace ends a stay and begins one with the share of e. If the hold has moved on, it stays there.
func (t *tracker) replace(c *Change, e *Merged, old *Stay) {
	c.Left, c.Began = []*Stay{old}, &Stay{Hold: old.Hold, Share: e.Share}
	stays := t.stays[e.Who][e.Lock]
	stays[slices.Index(stays, old)] = c.Began
	if old.latest == old {
		old.latest = c.Began
	}
}

// leave ends the stays of a lock at a peer that match. A hold ends with its latest stay.
func (t *tracker) leave(c *Change, who int, lock string, matches func(*Stay) bool) {
	rest := slices.DeleteFunc(t.stays[who][lock], func(s *Stay) bool {
		if !matches(s) {
			return false
		}
		c.Left = append(c.Left, s)
		if s.latest == s {
			s.latest, c.Ended = nil, append(c.Ended, s.Hold)
		}
		return true
	})
	if len(rest) == 0 {
		delete(t.stays[who], lock)
	} else {
		t.stays[who][lock] = rest
	}
}
