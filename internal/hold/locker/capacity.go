package locker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/sys/backoff"
)

// AwaitCapacity repeats a call for as long as it fails with fault.ErrTooMany, and warns of the first such
// failure. It is for candidates for the lead, who have no caller that could try again. When ctx ends, the
// call is made once more, so that it returns its own error for that.
func AwaitCapacity[T any](ctx context.Context, warn func(string), call func() (T, error)) (T, error) {
	retry := backoff.Backoff{Min: 100 * time.Millisecond, Max: 2 * time.Second}
	for first := true; ; first = false {
		result, err := call()
		if !errors.Is(err, fault.ErrTooMany) || ctx.Err() != nil {
			return result, err
		}

		if first {
			warn(fmt.Sprintf("cannot ask for the lead yet, and will keep trying: %v", err))
		}
		retry.Wait(ctx)
	}
}
