package gate

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/peer/node"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/sys/backoff"
)

// Expire removes the reservations whose timers end at this voter (L6), until the node ends.
func (g *Gate) Expire() {
	var removals sync.WaitGroup
	defer removals.Wait()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	removals.Go(func() { g.checkObstacles(ctx) })
	for list := g.node.AwaitExpiry(ctx); list != nil; list = g.node.AwaitExpiry(ctx) {
		for _, x := range list {
			removals.Go(func() { g.remove(ctx, x) })
		}
	}
}

// remove repeats its visit until this voter stores another nonce, or none. If the reservation was
// renewed or released behind this voter's back, the visit's write replaces the stale copy.
func (g *Gate) remove(ctx context.Context, x node.Expired) {
	expired := reservation.Selector{Nonce: x.Nonce}
	c := caller{g, x.Lock, locker.Request{Unlisted: true, Claim: reservation.Claim{Purpose: reservation.ToVisit, Selector: expired}}}
	for retry := (backoff.Backoff{Min: time.Second, Max: time.Second}); ; {
		h, err := c.unless(x.Context, firstOwnerCheck, c.Claim.Admit, func(ctx context.Context) (*node.Hold, error) {
			return g.node.Acquire(ctx, x.Lock, c.Request)
		})
		if err == nil {
			// This voter's own copy of the second write ends x.Context, before the write is confirmed.
			writing, cancel := context.WithTimeout(ctx, visitTime)
			err = h.Reserve(writing, reservation.Change{Action: reservation.Remove, Selector: expired})
			cancel()
			_ = h.Release()
		}
		if err == nil || errors.Is(err, fault.ErrNotReserved) { // Only this voter's copy is left, which keeps nobody out.
			retry.Max = time.Hour
		}
		if !retry.Wait(x.Context) {
			return
		}
	}
}
