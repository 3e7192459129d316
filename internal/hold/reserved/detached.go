package reserved

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/sys/backoff"
)

// Acquire waits for the lock and reserves it (L2). It succeeds at once if the owner has the lock.
func (o Owner) Acquire(ctx context.Context, r locker.Request, length time.Duration) error {
	if err := o.from.AllowReservations(ctx, o.Lock, 0, r.Try); err != nil {
		return err
	}
	ctx, cancel := limit(ctx, r.Try)
	defer cancel()
	return o.either(ctx, o.change(reservation.Renew, length), func(ctx context.Context) error {
		return o.visit(ctx, o.request(r, reservation.ToBegin), func(v locker.Visit) error {
			return v.Reserve(ctx, o.change(reservation.Begin, length))
		})
	})
}

// Renew sets the time that is left of the reservation (L4).
func (o Owner) Renew(ctx context.Context, length time.Duration) error {
	c := o.change(reservation.Renew, length)
	return o.either(ctx, c, func(ctx context.Context) error {
		return o.under(ctx, func(v locker.Visit) error { return v.Reserve(ctx, c) })
	})
}

// Release removes the reservation, and reports whether the owner had it.
func (o Owner) Release(ctx context.Context) (had bool, err error) {
	had = true
	err = o.either(ctx, o.change(reservation.Remove, 0), func(ctx context.Context) error {
		found, err := o.remove(ctx, false)
		had = found || err != nil
		return err
	})
	return had && err == nil, err
}

// Step takes an ordinary hold under the reservation.
func (o Owner) Step(ctx context.Context, r locker.Request) (locker.Hold, error) {
	ctx, cancel := limit(ctx, r.Try)
	defer cancel()
	return o.from.Acquire(ctx, o.Lock, o.request(r, reservation.ToStep))
}

// stepCheck is how often an owner looks for a running step while its visit waits.
const stepCheck = 5 * time.Second

// either makes a change within a running step, or else calls visit. A visit has to wait for the end of
// a step, and the step itself may be waiting for this call.
func (o Owner) either(ctx context.Context, c reservation.Change, visit func(context.Context) error) error {
	if o.inStep(ctx, c) {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	var done bool
	var checks sync.WaitGroup
	checks.Go(func() {
		defer cancel()
		for !done && backoff.Sleep(ctx, stepCheck) {
			done = o.mayHaveStep(ctx, c) && o.inStep(ctx, c)
		}
	})
	err := visit(ctx)
	cancel()
	if checks.Wait(); done {
		return nil
	}
	return err
}

// mayHaveStep spares an owner that is still in the queue the view of inStep, which lists that whole queue.
func (o Owner) mayHaveStep(ctx context.Context, c reservation.Change) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return !errors.Is(o.from.ReserveInStep(ctx, o.Lock, 0, c), fault.ErrNotReserved)
}

// inStep reports whether it has made a change within a running step.
func (o Owner) inStep(ctx context.Context, c reservation.Change) bool {
	ctx, cancel := context.WithTimeout(ctx, stepCheck)
	defer cancel()
	v, _ := o.from.Look(ctx, o.Lock) // A visit reports the failure, too.
	h := v.Lock(o.Lock).Holder
	if h == nil || h.Reservation == nil || h.IsReservation() || h.Silent {
		return false
	}
	return o.from.ReserveInStep(ctx, o.Lock, algo.Token(h.Token), c) == nil
}
