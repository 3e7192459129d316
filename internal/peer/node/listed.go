package node

import (
	"slices"

	"github.com/conchlock/conch/internal/jobs/reservation"
)

// This file decides which waiters and which locks a view lists.

// listWaiters adds the callers that wait for a lock to its state, in the order of this peer. n.mu is held.
func (n *Node) listWaiters(s *LockState, most int) {
	list := func(p *Parked, line int) {
		if len(s.Waiters) < most {
			waited := max(0, n.at.Sub(p.Since)) // A caller may be parked during this turn.
			s.Waiters = append(s.Waiters, WaiterState{About: p.About, For: waited, Step: p.Step, Line: line})
		} else {
			s.More++
		}
	}
	var direct, inLine []*waiter
	if l := n.locks[s.Name]; l != nil {
		direct, s.Requested = l.waiters, l.requested
	}
	var queued map[uint64]*Parked // by ID
	first := 1
	if all := n.cfg.Gate.Parked(s.Name); len(all) > 0 {
		s.Requested, queued = all[0].Since, make(map[uint64]*Parked, len(all))
		if line := n.locks[reservation.Line(s.Name)]; line != nil {
			inLine, s.LineStamp = line.waiters, n.stampOf(line)
			first += len(line.holds())
		}
		for _, w := range slices.Concat(direct, inLine) {
			queued[w.hold.about.ID] = nil
		}
		for _, p := range all {
			if _, has := queued[p.ID]; has {
				queued[p.ID] = p
			} else if s.Hold == nil || s.Hold.ID != p.ID { // The caller is at the gate, or between two requests.
				list(p, 0)
			}
		}
	}
	for _, w := range direct {
		if !w.unlisted {
			list(&Parked{About: w.hold.about, Since: w.hold.since}, 0)
		} else if p := queued[w.hold.about.ID]; p != nil {
			list(p, 0)
		}
	}
	for i, w := range inLine {
		if p := queued[w.hold.about.ID]; p != nil {
			list(p, first+i)
		}
	}
}

// wanted reports whether a caller waits whose request views list.
func (l *lock) wanted() bool {
	return slices.ContainsFunc(l.waiters, func(w *waiter) bool { return !w.unlisted })
}

// shown reports whether views list a hold or a request of the lock. They list none of a line.
func (l *lock) shown() bool {
	return l.hold != nil && !l.hold.Hidden() || len(l.resumed) > 0 || l.wanted() ||
		slices.ContainsFunc(l.sharers, func(h *Hold) bool { return !h.Hidden() })
}

// inUse lists the locks that views show as held or wanted at this peer, sorted. n.mu is held.
func (n *Node) inUse() []string {
	names := slices.Grow(n.cfg.Gate.ParkedLocks(), len(n.locks))
	for name, l := range n.locks {
		if l.shown() {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
