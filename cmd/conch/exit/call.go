package exit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/rpc/local"
	"github.com/conchlock/conch/internal/sys/backoff"
)

// AnswerTime is how long a peer on this machine may take to answer.
const AnswerTime = 5 * time.Second

// ErrStopped says that it has taken longer.
var ErrStopped = errors.New(Late(AnswerTime))

// askStopped is the advice for a silent peer on this machine.
const askStopped = "is it stopped?"

// Late returns the text of the error for a peer that has not answered within a limit.
func Late(limit time.Duration) string {
	return fmt.Sprintf("no answer within %s: %s", limit, askStopped)
}

// AtPeer puts the addresses of a client before an error. If they lead to other machines, it replaces
// the advice of Late, because the network may be at fault.
func AtPeer(c *client.Client, err error) error {
	text := err.Error()
	addrs, _ := local.Split(c.Addr()) // client.New has checked them.
	if slices.ContainsFunc(addrs, local.IsRemote) {
		text = strings.Replace(text, askStopped, local.WhySilent, 1)
	}
	return fault.Errorf(err, "the peer at %s: %s", c.Addr(), text)
}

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
		err = AtPeer(c, err)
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
