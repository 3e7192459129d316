package story

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/lab/history"
	"github.com/conchlock/conch/internal/text/words"
	"github.com/conchlock/conch/internal/trace"
)

// Stories are what the entries of one lock can be explained from: the events
// about that lock and those about no single lock, by steps.
type Stories struct {
	*record
	lock    string
	entries []*node         // by token
	ends    map[*node]*node // of an entry: the exit, the loss, or what tells of the death of its peer
	kept    map[*node]*node // of an entry: the extend that let others in beside it
	begins  map[*node]*node // of an exit, a loss or a downgrade: the entry
}

// record is a run: all locks share it.
type record struct {
	sends    map[trace.MessageID]*node
	receipts map[trace.MessageID]*node
	steps    []*step // in causal order
	peers    map[algo.PeerName]*peer
}

// peer is the end of one peer's events.
type peer struct {
	last *node
	past history.Past // shared by its events until the next receipt
}

// node is an event.
type node struct {
	trace.Event
	pos   history.Pos
	who   int
	index uint64
	past  history.Past // what happened before it at other peers
	step  *step
	prev  *node // the event of the same peer before it
}

// step is what a peer did at one time of its clock: something happened, and
// the rest followed from it. A death is a step of its own.
type step struct {
	nodes []*node
}

func (s *step) first() *node { return s.nodes[0] }

// after says that n is x or that x happened before it.
func (n *node) after(x *node) bool {
	if n.who == x.who {
		return n.index >= x.index
	}
	return n.past.Has(x.who, x.index)
}

// before returns a peer's last event of a kind that comes before n in its
// trace and is about the lock, or about none; nil if there is none.
func (s *Stories) before(n *node, kind trace.Kind) *node {
	for n = n.prev; n != nil; n = n.prev {
		if n.Kind == kind && (n.Lock == s.lock || n.Lock == "") {
			return n
		}
	}
	return nil
}

// Collect takes the events of a run in causal order. If lock is empty, it is
// the one lock that there is.
func Collect(events iter.Seq[*history.Merged], lock string) (*Stories, error) {
	all := CollectAll(events, lock)
	var names []string
	for _, s := range all {
		names = append(names, s.lock)
	}
	if _, err := Choose(names, lock); err != nil {
		return nil, err
	}
	return all[0], nil
}

// Choose returns which of the locks that the traces know, sorted by name, is to be explained.
// If lock is empty, it is the one that there is.
func Choose(known []string, lock string) (string, error) {
	switch {
	case lock != "" && slices.Contains(known, lock):
		return lock, nil
	case lock != "":
		return "", fmt.Errorf("the traces know of no lock %q", lock)
	case len(known) == 0:
		return "", errors.New("the traces know of no lock")
	case len(known) > 1:
		return "", fmt.Errorf("which lock? There are %s", quotedList(known))
	}
	return known[0], nil
}

// CollectAll takes the events of a run in causal order. It returns the stories
// of one lock or, if that is empty, those of every lock, by name.
func CollectAll(events iter.Seq[*history.Merged], lock string) []*Stories {
	r := &record{sends: map[trace.MessageID]*node{}, receipts: map[trace.MessageID]*node{}, peers: map[algo.PeerName]*peer{}}
	all := map[string]*Stories{}
	entries := map[*history.Hold]*node{}
	for e, c := range history.Holds(events) {
		if lock != "" && e.Lock != "" && e.Lock != lock {
			continue
		}
		s := all[e.Lock]
		if s == nil && e.Lock != "" {
			s = &Stories{record: r, lock: e.Lock, ends: map[*node]*node{}, kept: map[*node]*node{}, begins: map[*node]*node{}}
			all[e.Lock] = s
		}
		n := r.add(e)
		for _, stay := range c.Left {
			all[stay.Lock].begins[n] = entries[stay.Hold]
		}
		for _, h := range c.Ended {
			// A later entry shows that the end is missing, and not when it was.
			if enter := entries[h]; enter != nil && e.Kind != trace.Enter {
				all[h.Lock].ends[enter], all[h.Lock].begins[n] = n, enter
			}
		}
		if e.Kind == trace.Enter {
			s.entries, entries[c.Began.Hold] = append(s.entries, n), n
		} else if c.Began != nil && entries[c.Began.Hold] != nil {
			s.goOn(entries[c.Began.Hold], n, c.Began.Over)
		}
	}
	stories := slices.SortedFunc(maps.Values(all), func(a, b *Stories) int { return cmp.Compare(a.lock, b.lock) })
	for _, s := range stories {
		slices.SortStableFunc(s.entries, byToken)
	}
	return stories
}

// quotedList lists the locks for an error, not endlessly many.
func quotedList(all []string) string {
	var names []string
	for _, lock := range all {
		names = append(names, fmt.Sprintf("%q", lock))
	}
	return words.List(names)
}

// add takes one event.
func (r *record) add(e *history.Merged) *node {
	p := r.peers[e.Peer]
	if p == nil {
		p = &peer{past: e.Past.Clone()}
		r.peers[e.Peer] = p
	}
	if e.Kind == trace.Receive || e.Gap != "" {
		p.past = e.Past.Clone()
	}
	n := &node{Event: e.Clone(), pos: e.Pos, who: e.Who, index: e.Index, past: p.past, prev: p.last}
	if p.last != nil && e.Kind != trace.Crash && p.last.Kind != trace.Crash &&
		p.last.Clock == e.Clock && p.last.Incarnation == e.Incarnation {
		n.step = p.last.step
	} else {
		n.step = new(step)
		r.steps = append(r.steps, n.step)
	}
	n.step.nodes = append(n.step.nodes, n)
	p.last = n
	switch e.Kind {
	case trace.Send:
		r.sends[e.Message.ID] = n
	case trace.Receive:
		r.receipts[e.Message.ID] = n
	}
	return n
}

// goOn notes that a hold is downgraded or resumed with n. If it is over, only a peer that does not
// know that yet can do so.
func (s *Stories) goOn(enter, n *node, over bool) {
	switch {
	case n.Kind == trace.Extend:
		s.kept[enter] = n
	case !over:
		delete(s.ends, enter)
		if enter.Share.Whole() && !n.Share.Whole() && s.kept[enter] == nil {
			downgrade := *n
			downgrade.Kind = trace.Extend
			s.kept[enter] = &downgrade
		}
	}
}

// Entries returns how many entries there are.
func (s *Stories) Entries() int { return len(s.entries) }

// Find returns which entry, counted from 1, has a token; 0 if none has.
func (s *Stories) Find(token algo.Token) int {
	return 1 + slices.IndexFunc(s.entries, func(n *node) bool { return n.Token == token })
}

// After returns which entry, counted from 1, is the first with a larger token;
// 0 if there is none.
func (s *Stories) After(token algo.Token) int {
	return 1 + slices.IndexFunc(s.entries, func(n *node) bool { return n.Token > token })
}
