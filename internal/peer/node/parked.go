package node

import (
	"slices"
	"time"

	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/jobs/reservation"
)

// parked is a caller that waits in package gate.
type parked struct {
	about About
	since time.Time
	step  bool
}

// Park lists a caller as a waiter for a lock, until leave is called. Its requests for the lock and for
// the line are to be Unlisted, and to have the ID of r, which must not be 0.
func (n *Node) Park(lock string, r locker.Request) (leave func()) {
	p := &parked{aboutOf(r), time.Now(), r.Claim.Purpose == reservation.ToStep}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.parked[lock] = append(n.parked[lock], p)
	n.notify(lock)
	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		if n.parked[lock] = slices.DeleteFunc(n.parked[lock], func(other *parked) bool { return other == p }); len(n.parked[lock]) == 0 {
			delete(n.parked, lock)
		}
		n.notify(lock)
	}
}

// WatchRemoval returns a channel that gets a value when this peer, as a voter, has stored the removal of
// a lock's reservation. It is for the holder of the line, so a later call replaces an earlier one.
func (n *Node) WatchRemoval(lock string) (removed <-chan struct{}, stop func()) {
	wake := make(chan struct{}, 1)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.pollers[lock] = wake
	return wake, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		if n.pollers[lock] == wake {
			delete(n.pollers, lock)
		}
	}
}

// wakePoller tells the caller of WatchRemoval, if there is one. n.mu is held.
func (n *Node) wakePoller(lock string) {
	select {
	case n.pollers[lock] <- struct{}{}:
	default:
	}
}

// listWaiters adds the callers that wait for a lock to its state, in the order of this peer. n.mu is held.
func (n *Node) listWaiters(s *LockState, most int) {
	list := func(p *parked, line int) {
		if len(s.Waiters) < most {
			s.Waiters = append(s.Waiters, WaiterState{About: p.about, For: n.at.Sub(p.since), Step: p.step, Line: line})
		} else {
			s.More++
		}
	}
	var direct, inLine []*waiter
	if l := n.locks[s.Name]; l != nil {
		direct, s.Requested = l.waiters, l.requested
	}
	var queued map[uint64]*parked // by ID
	first := 1
	if all := n.parked[s.Name]; len(all) > 0 {
		s.Requested, queued = all[0].since, make(map[uint64]*parked, len(all))
		if line := n.locks[reservation.Line(s.Name)]; line != nil {
			inLine, s.LineStamp = line.waiters, n.stampOf(line)
			first += len(line.holds())
		}
		for _, w := range slices.Concat(direct, inLine) {
			queued[w.hold.about.ID] = nil
		}
		for _, p := range all {
			if _, has := queued[p.about.ID]; has {
				queued[p.about.ID] = p
			} else if s.Hold == nil || s.Hold.ID != p.about.ID { // The caller is at the gate, or between two requests.
				list(p, 0)
			}
		}
	}
	for _, w := range direct {
		if !w.unlisted {
			list(&parked{about: w.hold.about, since: w.hold.since}, 0)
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
	names := make([]string, 0, len(n.locks)+len(n.parked))
	for name, l := range n.locks {
		if l.shown() {
			names = append(names, name)
		}
	}
	for name := range n.parked {
		names = append(names, name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}
