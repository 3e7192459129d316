package board

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/conchlock/conch/view"
)

// snapshot is a view that all watchers of a name share. Nothing in it changes.
type snapshot struct {
	view    view.View
	number  uint64 // counts the snapshots of a watch, in the order in which they were begun
	version uint64 // counts those that were worth telling

	made    time.Time
	rest    time.Duration   // how long other watchers reuse it, and each one pauses after it
	changed <-chan struct{} // closed once a report is newer than the view
	wake    time.Time       // when the next view is due even without a report, or zero
}

// snapshots makes the views of a watch, each of them once for all watchers. It has no goroutine:
// the watcher that first needs a new view makes it, while the others wait for their turn.
type snapshots struct {
	begun atomic.Uint64 // the number of the latest snapshot, which may still be under way
	turn  chan struct{} // full while a watcher uses the fields below

	latest  snapshot
	reports []report // of latest
	keeper  Keeper
	changes changes
}

// snapshotAfter returns a recent snapshot that was begun after the one with the given number.
func (w *watch) snapshotAfter(ctx context.Context, number uint64) (snapshot, error) {
	s := &w.shared
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return snapshot{}, context.Cause(ctx)
	}
	if s.latest.number > number && time.Since(s.latest.made) < s.latest.rest {
		return s.latest, nil
	}

	next := snapshot{number: s.begun.Add(1), version: s.latest.version, changed: w.next()}
	began := time.Now()
	v, reports := w.view(ctx)
	if ctx.Err() != nil { // The view may have unsettled doubts, so no other watcher must get it.
		return snapshot{}, context.Cause(ctx)
	}

	s.keeper.Keep(&v, movesBetween(s.reports, reports, v.At))
	w.board.complete(&v)
	due, later := s.changes.judge(&v, reports)
	if due {
		next.version++
	}

	next.view, next.wake = v, earlier(later, lapse(&v))
	next.made, next.rest = time.Now(), restAfter(time.Since(began))
	s.latest, s.reports = next, reports
	return next, nil
}

// cloneView returns a copy that shares no memory with a view.
func cloneView(v view.View) view.View {
	v.Locks, v.Silent, v.Warnings = slices.Clone(v.Locks), slices.Clone(v.Silent), slices.Clone(v.Warnings)
	for i := range v.Locks {
		l := &v.Locks[i]
		l.Holder, l.Lent, l.Lapsing = clone(l.Holder), clone(l.Lent), clone(l.Lapsing)
		l.Sharers, l.Waiters, l.Runs = slices.Clone(l.Sharers), slices.Clone(l.Waiters), slices.Clone(l.Runs)

		if l.Holder != nil {
			l.Holder.Reservation = clone(l.Holder.Reservation)
		}
		for k := range l.Sharers {
			l.Sharers[k].Reservation = clone(l.Sharers[k].Reservation)
		}
		for k := range l.Waiters {
			l.Waiters[k].WaitsFor = slices.Clone(l.Waiters[k].WaitsFor)
		}
	}
	return v
}

func clone[T any](p *T) *T {
	if p == nil {
		return nil
	}
	return new(*p)
}
