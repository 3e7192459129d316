package conch

import (
	"context"
	"errors"
	"time"

	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/hold/option"
)

// WithWait makes a call give up with ErrNotAcquired if it does not have the lock after a time. Unlike a
// timeout of the context of Do, it does not limit the work:
//
//	err := locks.Mutex("customer/7").Do(ctx, charge, conch.WithWait(time.Second))
//
// The time must be positive. It includes connecting, and reading a job's record. A job then waits for the
// voters' disks to record that it begins, as it does without this option, so the end of the wait never
// uses up an attempt. With LockAll, the shortest time of any of the mutexes covers all locks together.
//
// Lead, Reservation.Acquire and Reservation.TryAcquire refuse this option.
func WithWait(limit time.Duration) Option {
	return func(o *settings) { o.Wait.Limit = &limit }
}

var (
	errWaitOfLead = errors.New("WithWait does not apply to Lead, whose caller stays a candidate: give the context a deadline")
	// ErrNotAcquired would be untrue while the write of the reservation is under way.
	errWaitOfOwner = errors.New("WithWait does not apply to a reservation: give the context a deadline, and call Release after a failure")
)

// shortestWait returns the one limit of a LockAll that begins now.
func shortestWait(mutexes []*Mutex) (shortest option.Wait) {
	for _, m := range mutexes {
		w := m.settings(nil).Wait
		if w.Limit == nil {
			continue
		}
		if shortest.Limit == nil || *w.Limit < *shortest.Limit {
			shortest = w.StartedAt(time.Now())
		}
	}
	return shortest
}

// limitTry returns the context of a try. The limit also covers a peer that does not answer, and the check
// of a job's record.
func (m *Mutex) limitTry(ctx context.Context, s *settings) (context.Context, context.CancelFunc) {
	if !s.Try || s.Reserves() { // Owners have a longer limit of their own.
		return ctx, func() {}
	}

	// For a client, connecting does not count, and a job has as long again for its record. The peer ends
	// the try itself after locker.TryFor, so only a silent one takes longer.
	limit := locker.TryFor
	if remote, ok := m.from.(locker.Remote); ok {
		remote.AwaitFirstSession(ctx)
		if s.IsJob() {
			limit *= 2
		}
	}
	return context.WithTimeoutCause(ctx, limit, ErrCannotTell)
}
