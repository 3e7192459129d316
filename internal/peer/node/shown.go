package node

import (
	"slices"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/node/lockview"
)

// This file shows the queues of locks to package lockview.

// Queue implements lockview.Node.
func (t turn) Queue(name string) lockview.Queue {
	n, l := t.n, t.n.locks[name]
	if l == nil {
		return lockview.Queue{}
	}

	q := lockview.Queue{Requested: l.requested, Waiters: make([]lockview.Waiter, len(l.waiters))}
	for i, w := range l.waiters {
		q.Waiters[i] = lockview.Waiter{About: &w.hold.about, Since: w.hold.since, Unlisted: w.unlisted}
	}

	if h := l.exclusive(); h != nil && !h.Hidden() {
		q.Hold = n.holdState(h)
		return q
	}

	for _, h := range l.holds() {
		if h.Hidden() {
			q.Hidden++
		} else {
			q.Sharers = append(q.Sharers, *n.holdState(h))
		}
	}
	q.Stamp, q.WaitsFor = n.stampOf(l), n.missing(l)
	return q
}

// ShownLocks implements lockview.Node.
func (t turn) ShownLocks() []string {
	names := make([]string, 0, len(t.n.locks))
	for name, l := range t.n.locks {
		if l.shown() {
			names = append(names, name)
		}
	}
	return names
}

// wanted reports whether a caller waits whose request views list.
func (l *lock) wanted() bool {
	return slices.ContainsFunc(l.waiters, func(w *waiter) bool { return !w.unlisted })
}

// shown reports whether views list a hold or a request of the lock. They list none of a line.
func (l *lock) shown() bool {
	held := l.hold != nil && !l.hold.Hidden()
	shared := slices.ContainsFunc(l.sharers, func(h *Hold) bool { return !h.Hidden() })
	return held || shared || len(l.resumed) > 0 || l.wanted()
}

// stampOf returns the Lamport time of a lock's open request, or 0.
func (n *Node) stampOf(l *lock) algo.Time {
	switch {
	case !l.open:
		return 0
	case n.leaser != nil:
		return n.leaser.Asks(l.name).Time // A request may get a later stamp.
	}
	return l.stamp
}

func (n *Node) holdState(h *Hold) *lockview.HoldState {
	s := &lockview.HoldState{About: h.about, Token: h.token, For: n.at.Sub(h.since), Since: h.since}
	if deadline := h.Until(); deadline != algo.Never {
		s.Lease = time.Duration(max(1, deadline.Sub(n.now)))
	}
	if cause := h.Cause(); cause != nil {
		s.Ended = cause.Error()
	}
	return s
}

// addLoose tells the views of a carried hold that leaves this peer. It has moved if another peer has
// resumed it.
func (h *Hold) addLoose(moved bool) {
	h.node.views.AddLoose(h.name, lockview.LooseHold{
		Token: h.token, Label: h.about.Label, Whole: h.about.Share.Whole(), Moved: moved, Dead: h.carried.dead,
	})
}

// ReportDead implements locker.PeerHold.
func (h *Hold) ReportDead() {
	n := h.node
	n.mu.Lock()
	defer n.unlock()
	if h.carried != nil {
		h.carried.dead = true
		n.views.MarkDead(h.name, h.token)
	}
}
