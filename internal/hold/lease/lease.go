// Package lease is the part of a hold that its holder watches: its deadline, its
// contexts, why it has ended, and who has asked for the lock. The holds of a peer and
// those of package client both embed a Lease.
//
// A lease goes through three states:
//
//   - It runs. Extend moves its deadline.
//   - It has ended, a margin before the deadline or by End. Its contexts are cancelled,
//     and nothing revives it. The holder has the time until the deadline to stop in.
//   - It has expired, at the deadline. The Guard hands it to its owner, which gives the
//     lock back.
//
// Drop skips the last state, for a lock that was given back earlier.
package lease

import (
	"context"
	"time"

	"github.com/conchlock/conch/algo"
)

// Margin returns how long before its deadline a lease of the given length ends. It
// covers a late timer, and a holder that checks its context between two steps of its
// work. Leases are renewed long before they are that short, so the margin costs nothing.
func Margin(length algo.Duration) algo.Duration {
	return min(length/16, algo.Duration(100*time.Millisecond))
}

// Hold is the hold that a lease belongs to. Its methods are called with the guard's mutex
// held, so they must not block or call back.
type Hold interface {
	// NotRenewed returns the cause for a lease that has reached its margin.
	NotRenewed(now algo.Instant) error
}

// Lease is the life of one hold. Guard.Init prepares it, and it must not be copied
// afterwards. Its methods are safe for concurrent use, and never wait for I/O.
type Lease struct {
	guard *Guard
	hold  Hold
	news  func()

	// The guard's mutex protects the rest.
	deadline algo.Instant
	ends     algo.Instant // It is a margin before the deadline.
	alarm    algo.Instant // The next change of state is not due before.
	place    int          // It is the index in the guard's heap plus 1, or 0.
	cause    error
	watched  *watched
}

// watched is allocated on first use, because most short holds need none of it.
type watched struct {
	ctx        context.Context
	cancel     context.CancelCauseFunc
	onEnd      map[*func(error)]struct{}
	renewed    chan struct{}
	asked      chan struct{}
	by, reason string
	turn       chan struct{}
}

func (l *Lease) watch() *watched {
	if l.watched == nil {
		l.watched = new(watched)
	}
	return l.watched
}

// Extend sets the deadline, which is algo.Never for a hold that does not expire. It
// returns false, and changes nothing, if the lease has ended by now.
func (l *Lease) Extend(deadline algo.Instant, margin algo.Duration, now algo.Instant) bool {
	g := l.guard
	g.mu.Lock()
	defer g.mu.Unlock()
	g.advance(now) // The timer may be late.
	if l.cause != nil {
		return false
	}
	if w := l.watched; w != nil && w.renewed != nil && deadline != l.deadline {
		close(w.renewed)
		w.renewed = nil
	}
	l.deadline = deadline
	if deadline == algo.Never {
		g.remove(l)
		return true
	}
	// An alarm that is too early is set again when it rings. That is rarer than a renewal.
	if l.ends = deadline.Add(-margin); l.place == 0 || l.ends < l.alarm {
		g.schedule(l, l.ends)
	}
	g.advance(now)
	g.arm(now)
	return true
}

// End ends the lease, unless it has ended before. It still expires at its deadline.
func (l *Lease) End(cause error) {
	l.guard.mu.Lock()
	defer l.guard.mu.Unlock()
	l.end(cause)
}

// Drop ends the lease of a lock that is given back, so that it will not expire. It returns
// the earlier cause if the lease had already ended, and otherwise nil.
func (l *Lease) Drop(cause error) (earlier error) {
	l.guard.mu.Lock()
	defer l.guard.mu.Unlock()
	earlier = l.cause
	l.guard.remove(l)
	l.end(cause)
	return earlier
}

// end cancels all contexts before it returns. Only the first cause counts.
func (l *Lease) end(cause error) {
	if l.cause != nil {
		return
	}
	l.cause = cause
	if l.place > 0 {
		l.guard.schedule(l, l.deadline)
	}
	if w := l.watched; w != nil {
		for f := range w.onEnd {
			(*f)(cause)
		}
		w.onEnd = nil
		if w.cancel != nil {
			w.cancel(cause)
		}
	}
	if l.news != nil && cause != context.Canceled {
		l.news()
	}
}

// Err reads the clock, and returns why the lease has ended, or nil if it runs.
func (l *Lease) Err() error {
	l.guard.lockNow()
	defer l.guard.mu.Unlock()
	return l.cause
}

// Cause is like Err for an owner that has just given the time to Guard.Expired. It does
// not read the clock again.
func (l *Lease) Cause() error {
	l.guard.mu.Lock()
	defer l.guard.mu.Unlock()
	return l.cause
}

// Until returns the deadline by the guard's clock.
func (l *Lease) Until() algo.Instant {
	l.guard.mu.Lock()
	defer l.guard.mu.Unlock()
	return l.deadline
}

// Deadline returns the deadline by the wall clock, or the zero time if there is none. The
// wall clock is read first, so a pause makes the result too early and never too late.
func (l *Lease) Deadline() time.Time {
	wall := time.Now()
	now := l.guard.lockNow()
	defer l.guard.mu.Unlock()
	if l.deadline == algo.Never {
		return time.Time{}
	}
	return wall.Add(time.Duration(l.deadline.Sub(now)))
}

// Renewed returns a channel that is closed when the deadline next changes.
func (l *Lease) Renewed() <-chan struct{} {
	l.guard.mu.Lock()
	defer l.guard.mu.Unlock()
	w := l.watch()
	if w.renewed == nil {
		w.renewed = make(chan struct{})
	}
	return w.renewed
}

// Context returns a context that ends with the lease, with the same cause.
func (l *Lease) Context() context.Context {
	l.guard.lockNow()
	defer l.guard.mu.Unlock()
	w := l.watch()
	if w.ctx == nil {
		w.ctx, w.cancel = context.WithCancelCause(context.Background())
		if l.cause != nil {
			w.cancel(l.cause)
		}
	}
	return w.ctx
}

// Tie calls cancel when the lease ends, or before it returns if the lease has ended. The
// function must not block or call back.
//
// This is the only safe way to tie a context to a hold. context.AfterFunc cancels later,
// from another goroutine, and the next holder may be inside by then.
func (l *Lease) Tie(cancel func(cause error)) (untie func()) {
	l.guard.lockNow()
	defer l.guard.mu.Unlock()
	if l.cause != nil {
		cancel(l.cause)
		return func() {}
	}
	w := l.watch()
	if w.onEnd == nil {
		w.onEnd = make(map[*func(error)]struct{})
	}
	w.onEnd[&cancel] = struct{}{}
	return func() {
		l.guard.mu.Lock()
		defer l.guard.mu.Unlock()
		delete(w.onEnd, &cancel)
	}
}

// Ask tells the holder that somebody wants the lock. If cause is not nil, the lease ends
// with it in the same step, so a holder that sees one of the two also sees the other.
func (l *Lease) Ask(by, reason string, cause error) {
	l.guard.mu.Lock()
	defer l.guard.mu.Unlock()
	w := l.watch()
	w.by, w.reason = by, reason
	select {
	case <-w.askedChan():
	default:
		close(w.asked)
	}
	if cause != nil {
		l.end(cause)
	} else if l.news != nil {
		l.news()
	}
}

// Asked returns a channel that the first Ask closes.
func (l *Lease) Asked() <-chan struct{} {
	l.guard.mu.Lock()
	defer l.guard.mu.Unlock()
	return l.watch().askedChan()
}

func (w *watched) askedChan() chan struct{} {
	if w.asked == nil {
		w.asked = make(chan struct{})
	}
	return w.asked
}

// AskedBy returns the arguments of the latest Ask.
func (l *Lease) AskedBy() (by, reason string) {
	l.guard.mu.Lock()
	defer l.guard.mu.Unlock()
	if l.watched == nil {
		return "", ""
	}
	return l.watched.by, l.watched.reason
}

// Turn returns the semaphore that lets one caller at a time change the hold's note.
func (l *Lease) Turn() chan struct{} {
	l.guard.mu.Lock()
	defer l.guard.mu.Unlock()
	w := l.watch()
	if w.turn == nil {
		w.turn = make(chan struct{}, 1)
	}
	return w.turn
}
