package records

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/peer/node"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/view"
)

// Reservation implements gate.Voters.
func (c *Cluster) Reservation(ctx context.Context, lock string) (*reservation.Reservation, error) {
	text, _, err := c.read(ctx, lock)
	if err != nil {
		return nil, err
	}
	r, _, err := memo.CutReservation([]byte(text))
	return r, err
}

// Reservations implements gate.Voters. A spare takes the first answer.
func (c *Cluster) Reservations(ctx context.Context, client string) (reservation.Usage, error) {
	voters, _ := c.Node.Agreement.Voters()
	if slices.Contains(voters, c.Self) {
		return c.Usage(client), nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, pageTime, errSlow)
	defer cancel()
	counts, errs := make([]reservation.Usage, len(voters)), make([]error, len(voters))
	var all sync.WaitGroup
	for i, v := range voters {
		all.Go(func() {
			if counts[i], errs[i] = c.Remote(v).Reservations(ctx, client); errs[i] == nil {
				cancel()
			}
		})
	}
	all.Wait()
	if i := slices.Index(errs, nil); i >= 0 {
		return counts[i], nil
	}
	return reservation.Usage{}, cmp.Or(errs...)
}

// Reserve changes a lock's reservation through the holder that a view shows: within
// the running step at its peer, or in a visit if the holder is the reservation itself.
func (c *Cluster) Reserve(ctx context.Context, lock string, holder view.Holder, change reservation.Change) error {
	if !holder.IsReservation() {
		return c.store(algo.PeerName(holder.Peer)).Reserve(ctx, lock, algo.Token(holder.Token), change)
	}
	return c.visit(ctx, lock, algo.Token(holder.Token), func(h locker.PeerHold) error { return h.Reserve(ctx, change) })
}

// editReserved makes an edit whose token is that of a reservation.
func (c *Cluster) editReserved(ctx context.Context, e Edit) (r Result, err error) {
	err = c.visit(ctx, e.Lock, e.Token, func(h locker.PeerHold) (err error) {
		r, err = e.within(ctx, h)
		return err
	})
	return r, err
}

// ErrLookAgain means that a visit has waited for so long that a step may have begun. Nothing was changed.
var ErrLookAgain = errors.New("the holder may have changed")

// visit calls f in a visit under the reservation with a token (L11).
func (c *Cluster) visit(ctx context.Context, lock string, token algo.Token, f func(locker.PeerHold) error) error {
	claim := reservation.Claim{Purpose: reservation.ToVisit, Selector: reservation.Selector{Token: token}}
	waiting, cancel := context.WithTimeoutCause(ctx, max(time.Second, time.Duration(c.Node.TTL())/2), ErrLookAgain)
	defer cancel()
	h, err := c.Locks.Acquire(waiting, lock, locker.Request{Claim: claim})
	if fault.IsAnswer(ctx, err, fault.ErrNotReserved) {
		return fault.Errorf(fault.ErrNotHeld, "nobody holds it with token %d", token)
	} else if err != nil {
		return err
	}
	defer func() { _ = h.Release() }() // A change that was confirmed stays.
	return f(h.(locker.PeerHold))
}

// Reserve implements Store.
func (l Local) Reserve(ctx context.Context, lock string, token algo.Token, change reservation.Change) error {
	need := node.Present
	if change.Action == reservation.Close || change.Action == reservation.Remove {
		// A frozen step must not prevent these. If the step has moved instead, its next peer can overwrite
		// the change, and the reservation then stays open.
		need = node.Seen
	}
	h, err := l.Node.HoldOf(ctx, lock, token, need)
	if err != nil {
		return err
	}
	if err := h.Reserve(ctx, change); err != nil {
		return err
	}
	return h.AwaitProgram(ctx, need)
}

// Reservations implements Store.
func (l Local) Reservations(_ context.Context, client string) (reservation.Usage, error) {
	return l.Usage(client), nil
}
