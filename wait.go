package conch

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/conchlock/conch/internal/hold/locker"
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
	return func(o *settings) { o.wait = &limit }
}

// waitSettings is what WithWait sets.
type waitSettings struct {
	wait      *time.Duration
	waitSince time.Time // The time counts from then, or from the call if this is zero.
}

var (
	errWaitOfLead = errors.New("WithWait does not apply to Lead, whose caller stays a candidate: give the context a deadline")
	// ErrNotAcquired would be untrue while the write of the reservation is under way.
	errWaitOfOwner = errors.New("WithWait does not apply to a reservation: give the context a deadline, and call Release after a failure")
)

func (w waitSettings) checkWait() error {
	if w.wait != nil && *w.wait <= 0 {
		return fmt.Errorf("WithWait needs a positive time, not %s: to get a lock only if it is free, use TryLock", *w.wait)
	}
	return nil
}

// startedAt returns the settings with a time that counts from now, unless it has begun earlier.
func (w waitSettings) startedAt(now time.Time) waitSettings {
	if w.waitSince.IsZero() {
		w.waitSince = now
	}
	return w
}

// limitWait returns the context for the wait of a call.
func (w waitSettings) limitWait(ctx context.Context) (context.Context, context.CancelFunc) {
	if w.wait == nil {
		return ctx, func() {}
	}
	end := w.startedAt(time.Now()).waitSince.Add(*w.wait)
	return context.WithDeadlineCause(ctx, end, fmt.Errorf("%w within %s", ErrNotAcquired, *w.wait))
}

// shortestWait returns the one limit of a LockAll that begins now.
func shortestWait(mutexes []*Mutex) (shortest waitSettings) {
	for _, m := range mutexes {
		w := m.settings(nil).waitSettings
		if w.wait == nil {
			continue
		}
		if shortest.wait == nil || *w.wait < *shortest.wait {
			shortest = w.startedAt(time.Now())
		}
	}
	return shortest
}

// limitTry returns the context of a try. The limit also covers a peer that does not answer, and the check
// of a job's record.
func (m *Mutex) limitTry(ctx context.Context, s *settings) (context.Context, context.CancelFunc) {
	if !s.Try || s.reserves() { // Owners have a longer limit of their own.
		return ctx, func() {}
	}

	// For a client, connecting does not count, and a job has as long again for its record. The peer ends
	// the try itself after locker.TryFor, so only a silent one takes longer.
	limit := locker.TryFor
	if remote, ok := m.from.(locker.Remote); ok {
		remote.AwaitFirstSession(ctx)
		if s.isJob() {
			limit *= 2
		}
	}
	return context.WithTimeoutCause(ctx, limit, ErrCannotTell)
}
