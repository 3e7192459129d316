package rules

import (
	"context"
	"time"
)

// recheckTime is how often the right of a lasting call is checked again.
const recheckTime = 500 * time.Millisecond

// While returns a context that ends soon after check has begun to fail, with that error as its
// cause. It is for streams and calls that wait, which must not outlive the caller's right. The
// returned function ends the context; check is not called after it has returned.
func While(parent context.Context, check func() error) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		ticker := time.NewTicker(recheckTime)
		defer ticker.Stop()
		for ctx.Err() == nil {
			select {
			case <-ticker.C:
				if err := check(); err != nil {
					cancel(err)
				}
			case <-ctx.Done():
			}
		}
	}()
	return ctx, func() { cancel(nil); <-stopped }
}
