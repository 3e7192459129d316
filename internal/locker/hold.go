package locker

import (
	"context"
	"errors"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/memo"
)

// Hold is a lock that is held, until it ends.
type Hold interface {
	Lease
	Token() algo.Token
	// Lowest is the lowest token of the holds that may have been inside when this one
	// entered.
	Lowest() algo.Token
	// Share is how much of the lock the hold has now.
	Share() algo.Share
	// Downgrade keeps only a share of the lock, and lets others in beside it.
	Downgrade(share algo.Share) error
	// Recall returns what the lock remembers, once every later holder will see that, or
	// something newer.
	Recall(ctx context.Context) (*memo.Memo, error)
	// Remember changes that, and returns when every later holder will see the change. After
	// an error they may see it or not, unless the error is that of change.
	Remember(ctx context.Context, change func(*memo.Memo) error) error
	// Release gives the lock back. If the hold has ended before, it returns the cause:
	// context.Canceled for an earlier Release, conch.ErrClosed or conch.ErrLost.
	Release() error
}

// Lease has the methods that a Hold gets from the lease.Lease that it embeds.
type Lease interface {
	Deadline() time.Time
	Err() error
	End(cause error)
	Context() context.Context
	Tie(cancel func(cause error)) (untie func())
	Asked() <-chan struct{}
	AskedBy() (by, reason string)
}

// ErrLostByProgram is the cause with which the service ends a hold that its program has
// stopped believing in. The peer then records the Release as a loss.
var ErrLostByProgram = errors.New("its program had lost it before")
