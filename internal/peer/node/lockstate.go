package node

import (
	"maps"
	"slices"
	"time"

	"github.com/conchlock/conch/algo"
)

// LockState is what a node itself knows of a lock, without asking anybody. Times are told
// as durations up to now: they mean the same on every machine.
type LockState struct {
	Name    string
	Hold    *HoldState  // of the whole lock; nil if nobody here has it
	Sharers []HoldState // all of them, so that each can be steered; the algorithm limits their number
	Waiters []WaiterState
	More    int // callers here that wait and are not listed
	// Stamp is the Lamport time of the first waiter's request; 0 if none is open.
	Stamp    algo.Time
	WaitsFor []algo.PeerName // whose messages the open request needs, and who is down
	// Requested is when the latest request was made. Other peers are not told.
	Requested time.Time
	// LentTo is to whom this peer has lent its vote, for LentFor yet; empty if to
	// nobody. That is a candidate, a holder, or who was the last.
	LentTo  algo.PeerName
	LentFor time.Duration
	// Memo is the newest one that this peer knows. Look sets it, LookAll does not.
	Memo algo.Memo
}

// HoldState is what there is to say about a hold.
type HoldState struct {
	About
	Token algo.Token
	For   time.Duration // since it was entered
	Since time.Time     // when it was entered; other peers are not told
	Lease time.Duration // what is left of it, at least 1; 0 without one
	Ended string        // why its caller was told that it has ended; empty if it was not
}

// WaiterState is what there is to say about a caller that waits.
type WaiterState struct {
	About
	For time.Duration // since it came
}

// What is listed, at most: a report has to fit into a message.
const (
	maxListed     = 1000 // locks
	maxWaiters    = 100  // waiters of one of them
	maxAllWaiters = 2000 // of all together
)

// maxWatchers bounds the locks that somebody wanted to hear of, and perhaps does not any
// more. It is more than are looked at at a time.
const maxWatchers = 2048

// Look says what is known of a lock.
func (n *Node) Look(name string) LockState {
	n.mu.Lock()
	defer n.unlock()
	n.endExpired()
	s := n.lockState(name, maxWaiters)
	if n.leaser != nil {
		s.Memo = n.leaser.Memo(name)
	}
	return s
}

// LookAll says so of all locks of which anything is known here, sorted by name; more is
// how many are not listed that somebody here holds or wants. Those go before the ones
// for which only a vote is lent: that is known to others, too.
func (n *Node) LookAll() (list []LockState, more int) {
	n.mu.Lock()
	defer n.unlock()
	n.endExpired()
	names := slices.Sorted(maps.Keys(n.locks))
	more = max(0, len(names)-maxListed)
	if n.leaser != nil && more == 0 {
		lent := slices.DeleteFunc(n.leaser.Lends(), func(name string) bool { return n.locks[name] != nil })
		slices.Sort(lent)
		names = append(names, lent...)
	}
	names = names[:min(len(names), maxListed)]
	slices.Sort(names)
	room := maxAllWaiters
	for _, name := range names {
		s := n.lockState(name, min(room, maxWaiters))
		room -= len(s.Waiters)
		list = append(list, s)
	}
	return list, more
}

// lockState looks at one lock, and lists so many of its waiters. n.mu is held.
func (n *Node) lockState(name string, most int) LockState {
	s := LockState{Name: name}
	if n.leaser != nil {
		to, until := n.leaser.Lent(name)
		if left := until.Sub(n.now); to != "" && left > 0 {
			s.LentTo, s.LentFor = to, time.Duration(left)
		}
	}
	list := func(about About, since time.Time) {
		if len(s.Waiters) < most {
			s.Waiters = append(s.Waiters, WaiterState{About: about, For: n.at.Sub(since)})
		} else {
			s.More++
		}
	}
	for _, p := range n.parked[name] {
		list(p.about, p.since)
	}
	l := n.locks[name]
	if l == nil {
		return s
	}
	for _, w := range l.waiters {
		if !w.unlisted {
			list(w.hold.about, w.hold.since)
		}
	}
	s.Requested = l.requested
	if h := l.exclusive(); h != nil && !h.Hidden() {
		s.Hold = n.holdState(h)
		return s
	}
	for _, h := range l.holds() {
		if !h.Hidden() {
			s.Sharers = append(s.Sharers, *n.holdState(h))
		}
	}
	if l.open {
		s.Stamp, s.WaitsFor = l.stamp, n.missing(l)
		if n.leaser != nil {
			s.Stamp = n.leaser.Asks(name).Time // A request may get a later stamp.
		}
	}
	return s
}

func (n *Node) holdState(h *Hold) *HoldState {
	s := &HoldState{About: h.about, Token: h.token, For: n.at.Sub(h.since), Since: h.since}
	if deadline := h.Until(); deadline != algo.Never {
		s.Lease = time.Duration(max(1, deadline.Sub(n.now)))
	}
	if cause := h.Cause(); cause != nil {
		s.Ended = cause.Error()
	}
	return s
}

// Changed returns a channel that is closed as soon as Look would say something else of
// a lock, or, with an empty name, LookAll of any, than that time has passed. It may be
// closed without need.
func (n *Node) Changed(name string) <-chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	c := n.watchers[name]
	if c == nil {
		if len(n.watchers) >= maxWatchers {
			n.notify("") // those who still look ask again
		}
		if n.watchers == nil {
			n.watchers = make(map[string]chan struct{})
		}
		c = make(chan struct{})
		n.watchers[name] = c
	}
	return c
}

// notify tells those who wait for it that something about a lock, or with an empty name
// about any, may have changed. n.mu is held.
func (n *Node) notify(name string) {
	if len(n.watchers) == 0 {
		return
	}
	if name == "" {
		for _, c := range n.watchers {
			close(c)
		}
		clear(n.watchers)
		return
	}
	for _, of := range [...]string{name, ""} {
		if c := n.watchers[of]; c != nil {
			close(c)
			delete(n.watchers, of)
		}
	}
}
