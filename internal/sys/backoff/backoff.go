// Package backoff spaces out attempts that keep failing.
package backoff

import (
	"context"
	"time"
)

// Backoff yields pauses that start at Min and double up to Max. The limits may be changed between
// calls. It is not safe for concurrent use.
type Backoff struct {
	Min, Max time.Duration

	last time.Duration
}

// Next returns the next pause.
func (b *Backoff) Next() time.Duration {
	b.last = min(max(b.Min, 2*b.last), b.Max)
	return b.last
}

// Reset starts again at Min.
func (b *Backoff) Reset() { b.last = 0 }

// Wait sleeps for the next pause. It returns false as soon as ctx has ended.
func (b *Backoff) Wait(ctx context.Context) bool { return Sleep(ctx, b.Next()) }

// Sleep is Wait for a pause that does not grow.
func Sleep(ctx context.Context, pause time.Duration) bool {
	select {
	case <-time.After(pause):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// WithDelayedCancel returns a context for last attempts. It ends with ctx, or some time after stopped has ended.
func WithDelayedCancel(ctx, stopped context.Context, after time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	forget := context.AfterFunc(stopped, func() {
		if Sleep(ctx, after) {
			cancel(context.DeadlineExceeded)
		}
	})
	return ctx, func() {
		forget()
		cancel(context.DeadlineExceeded)
	}
}
