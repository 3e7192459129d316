package option

import (
	"context"
	"fmt"
	"time"

	"github.com/conchlock/conch/internal/rpc/fault"
)

// Wait limits how long a call waits for its lock.
type Wait struct {
	Limit *time.Duration
	Since time.Time // The time counts from then, or from the call if this is zero.
}

func (w Wait) check() error {
	if w.Limit != nil && *w.Limit <= 0 {
		return fmt.Errorf("WithWait needs a positive time, not %s: to get a lock only if it is free, use TryLock", *w.Limit)
	}
	return nil
}

// StartedAt returns the wait with a time that counts from now, unless it has begun earlier.
func (w Wait) StartedAt(now time.Time) Wait {
	if w.Since.IsZero() {
		w.Since = now
	}
	return w
}

// Context returns a context that ends with the wait.
func (w Wait) Context(ctx context.Context) (context.Context, context.CancelFunc) {
	if w.Limit == nil {
		return ctx, func() {}
	}

	end := w.StartedAt(time.Now()).Since.Add(*w.Limit)
	return context.WithDeadlineCause(ctx, end, fmt.Errorf("%w within %s", fault.ErrNotAcquired, *w.Limit))
}
