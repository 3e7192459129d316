package exit

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/sys/backoff"
)

// AnswerTime is how long a peer on this machine may take to answer.
const AnswerTime = 5 * time.Second

// ErrStopped says that it has taken longer.
var ErrStopped = fmt.Errorf("no answer within %s: is it stopped?", AnswerTime)

// Within makes a call that has to be answered soon.
func Within[T any](ctx context.Context, call func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, AnswerTime, ErrStopped)
	defer cancel()
	return call(ctx)
}

// NewRetry returns the pauses of a command that waits for a peer.
func NewRetry() backoff.Backoff {
	return backoff.Backoff{Min: 50 * time.Millisecond, Max: 500 * time.Millisecond}
}

// NoAnswer is a failed call as the end of a command.
func NoAnswer(c *client.Client, err error) error {
	err = Unprefixed(err)
	if errors.Is(err, ErrStopped) {
		err = fmt.Errorf("the peer at %s: %w", c.Addr(), err)
	}
	if errors.Is(err, client.ErrDenied) {
		return With(Denied, err)
	}
	if errors.Is(err, client.ErrOtherCluster) {
		return With(Misused, err)
	}
	if errors.Is(err, client.ErrTooMany) {
		return With(TooMany, err)
	}
	return With(NoPeer, err)
}
