package reserved

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/hold/lease"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/sys/backoff"
)

// Lease describes a hold with a long lease.
type Lease struct {
	Length time.Duration
	// Check, if not nil, is called in the first visit. If it fails, nothing is reserved (L13).
	Check func(context.Context, locker.Hold) error
	// Warn is told once when renewals fail, and once when they work again.
	Warn func(string)
}

// hold is a reservation of a random owner, which is renewed in a loop. It implements locker.Hold.
type hold struct {
	lease.Lease
	owner    Owner
	terms    Lease
	token    algo.Token
	obstacle atomic.Pointer[error] // why the latest renewal has failed
	released atomic.Bool
	removed  chan struct{} // closed when the release has removed the reservation, or has given up
}

// Lock waits for a lock, and holds it with a long lease.
func (a *Agent) Lock(ctx context.Context, lock string, r locker.Request, terms Lease) (locker.Hold, error) {
	if err := a.from.AllowReservations(ctx, lock, terms.Length, r.Try); err != nil {
		return nil, err
	}
	ctx, leave, err := a.enter(ctx)
	if err != nil {
		return nil, err
	}
	defer leave()
	ctx, cancel := limit(ctx, r.Try)
	defer cancel()
	h := &hold{owner: Owner{a, lock, NewOwner()}, terms: terms, removed: make(chan struct{})}
	lease.NewGuard(a.clock, nil).Init(&h.Lease, h, nil)
	if err = h.begin(ctx, r); a.closed.Err() != nil {
		err = fault.ErrClosed
	}
	if err == nil {
		a.holds.Go(func() { h.keep(a.closed) })
		return h, nil
	}
	if h.token != 0 { // A write that has failed may have been stored.
		_ = h.release(closeTime)
	}
	return nil, err
}

// begin reserves the lock. It does so again if the process was paused for most of the lease meanwhile.
func (h *hold) begin(ctx context.Context, r locker.Request) error {
	o := h.owner
	for {
		var sent algo.Instant
		err := o.visit(ctx, o.request(r, reservation.ToBegin), func(v locker.Visit) (err error) {
			if h.terms.Check != nil {
				if err := h.terms.Check(ctx, v); err != nil {
					return err
				}
			}
			h.token = v.Token()
			sent, err = h.write(ctx, v, reservation.Begin)
			return err
		})
		if err != nil {
			return err
		}
		if time.Duration(o.clock().Sub(sent)) < h.terms.Length/2 {
			h.believe(sent)
			return h.Err()
		}
	}
}

// write begins or renews the reservation, and returns the moment from which its length counts (L3).
func (h *hold) write(ctx context.Context, v locker.Visit, a reservation.Action) (algo.Instant, error) {
	sent := h.owner.clock()
	err := v.Reserve(ctx, h.owner.change(a, h.terms.Length))
	return sent, err
}

// believe extends the lease after a confirmed write, unless the lease has ended.
func (h *hold) believe(sent algo.Instant) {
	h.Extend(reservation.Deadline(sent, h.terms.Length), lease.Margin(algo.Duration(h.terms.Length)), h.owner.clock())
}

// keep renews the hold until it ends, and then waits until its reservation is gone. If the agent is closed
// first, keep releases the hold.
func (h *hold) keep(closed context.Context) {
	defer context.AfterFunc(closed, func() { // The loop below may be waiting for a Warn that has called Close.
		h.End(context.Cause(closed))
		_ = h.Release()
	})()
	after := reservation.RenewAfter(h.terms.Length)
	for backoff.Sleep(h.Context(), after) {
		h.renewAndWarn()
	}
	select {
	case <-h.removed:
	case <-time.After(time.Until(h.Deadline())):
	case <-closed.Done():
		<-h.removed
	}
}

// warnAfter is how long a renewal may take before the holder is warned.
const warnAfter = 5 * time.Second

func (h *hold) renewAndWarn() {
	warned := make(chan struct{})
	late := time.AfterFunc(warnAfter, func() {
		defer close(warned)
		if h.Err() == nil {
			h.terms.Warn(fmt.Sprintf("cannot renew the lease (%v); the lock stays held for another %s", h.whyNot(), time.Until(h.Deadline()).Round(time.Second)))
		}
	})
	if h.renew(); late.Stop() {
		return
	}
	if <-warned; h.Err() == nil {
		h.terms.Warn("the lease is being renewed again")
	}
}

// renew returns when the lease is renewed or has ended (L4).
func (h *hold) renew() {
	ctx := h.Context()
	for retry := newRetry(); ctx.Err() == nil; retry.Wait(ctx) {
		err := h.owner.under(ctx, func(v locker.Visit) error {
			sent, err := h.write(ctx, v, reservation.Renew)
			if err == nil {
				h.believe(sent)
			}
			return err
		})
		if err == nil {
			h.obstacle.Store(nil)
			return
		}
		h.obstacle.Store(&err)
		h.notice(ctx, err)
	}
}

// notice ends the hold if an error says that its reservation is closed or gone.
func (h *hold) notice(ctx context.Context, err error) {
	if fault.IsAnswer(ctx, err, fault.ErrNotReserved) {
		h.Ask("", err.Error(), fault.Lost("%w", err))
	}
}

var errNoContact = errors.New("no contact with a majority of the voters")

func (h *hold) whyNot() error { return *cmp.Or(h.obstacle.Load(), &errNoContact) }

// NotRenewed implements lease.Hold.
func (h *hold) NotRenewed(algo.Instant) error {
	return fault.Lost("its lease of %s was not renewed in time: %v", h.terms.Length, h.whyNot())
}

// within calls f in a visit. It waits until ctx or the lease ends (L12).
func (h *hold) within(ctx context.Context, f func(context.Context, locker.Visit) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer h.Tie(cancel)()
	for retry := newRetry(); ; retry.Wait(ctx) {
		var result error
		err := h.owner.under(ctx, func(v locker.Visit) error {
			result = f(ctx, v)
			return result
		})
		if h.notice(ctx, err); err == nil {
			return nil
		}
		if errors.Is(err, result) || ctx.Err() != nil { // Otherwise a peer has refused the visit, which may pass.
			return cmp.Or(h.Err(), err)
		}
	}
}

// Recall implements locker.Hold.
func (h *hold) Recall(ctx context.Context) (m *memo.Memo, err error) {
	err = h.within(ctx, func(ctx context.Context, v locker.Visit) (err error) {
		m, err = v.Recall(ctx)
		return err
	})
	return m, err
}

// Remember implements locker.Hold. It may call change more than once.
func (h *hold) Remember(ctx context.Context, change func(*memo.Memo) error) error {
	return h.within(ctx, func(ctx context.Context, v locker.Visit) error { return v.Remember(ctx, change) })
}

// Release implements locker.Hold. If no peer answers, the hold has still lasted until this call.
func (h *hold) Release() error { return h.release(releaseTime) }

// release stops believing before it removes the reservation (L7).
func (h *hold) release(limit time.Duration) error {
	_ = h.Err() // It ends a lease whose timer is late.
	earlier := h.Drop(context.Canceled)
	if h.released.Swap(true) {
		return earlier
	}
	defer close(h.removed)
	if had, err := h.owner.removeWithin(limit); err == nil && !had {
		return cmp.Or(earlier, fault.Lost("%w", fault.ErrNotReserved))
	}
	return earlier
}

func (h *hold) Token() algo.Token  { return h.token }
func (h *hold) Lowest() algo.Token { return h.token }
func (h *hold) TTL() time.Duration { return h.terms.Length }
func (h *hold) Share() algo.Share  { return algo.Share{} }

func (h *hold) Downgrade(algo.Share) error {
	return fault.Errorf(fault.ErrNotShared, "a hold with a long lease cannot share its lock")
}
