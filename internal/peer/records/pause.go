package records

import (
	"context"
	"fmt"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/audit"
	"github.com/conchlock/conch/internal/sys/backoff"
)

// pauseOrResume stores a pause that names no hold. Other starts of the job may be ahead of it in the lock's
// queue, so while it waits there, it is also stored through the holder.
//
// When its turn comes, it is stored again. So it replaces the edits that were ahead of it, and its
// length counts from the return of the call.
//
// A resume goes only through a reservation or its step, and then does not wait for its turn: a reservation
// may last for weeks.
func (c *Cluster) pauseOrResume(ctx context.Context, e Edit, by audit.Author) (Result, error) {
	e.NoWait = e.NoWait || e.Kind == Resume
	waiting, stop := context.WithCancel(ctx)
	early := make(chan Result)
	go func() {
		r := c.throughHolder(waiting, e)
		if r.Held && e.NoWait {
			stop()
		}
		early <- r
	}()
	h, err := c.acquire(waiting, e.Lock, e.String(), by)
	stop()
	first := <-early
	var r Result
	if err == nil {
		r, err = e.within(ctx, h)
		r.Found = r.Found || first.Found
		_ = h.Release() // A change that was confirmed stays, even if the hold is lost by now.
	}
	switch {
	case err == nil || !first.Held:
		return r, err
	case e.NoWait:
		return first, nil
	}
	return Result{}, fmt.Errorf("the pause stands, but the job may still be running: %w", err)
}

// throughHolder makes an edit within whichever hold has the lock. A holder cannot do that if it shares
// the lock, or if its peer is silent or too old. The next one may, so throughHolder tries until ctx ends.
// Held reports its success.
func (c *Cluster) throughHolder(ctx context.Context, e Edit) Result {
	for retry := (backoff.Backoff{Min: lookPause, Max: time.Second}); retry.Wait(ctx); { // A free lock is acquired before the first try.
		v, _ := c.Look(ctx, e.Lock) // After an error, the view has no holder.
		if h := v.Lock(e.Lock).Holder; h != nil && h.Share == "" && (e.Kind == Pause || h.Reservation != nil) {
			e.Token = algo.Token(h.Token)
			if r, err := c.atHolder(ctx, e); err == nil {
				return Result{Found: r.Found, Held: true}
			}
		}
	}
	return Result{}
}
