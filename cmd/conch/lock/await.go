package lock

import (
	"context"
	"errors"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/cmdjob"
)

// shortWait may be too short to ask the voters. A command with less time left first tries the
// lock, so that it gets a free one.
const shortWait = 500 * time.Millisecond

// triesFirst reports whether the command begins with a call that does not wait for a holder.
func (o *lockOptions) triesFirst() bool {
	littleTimeLeft := o.wait > 0 && time.Until(o.began.Add(o.wait)) < shortWait
	return o.try || littleTimeLeft
}

// waitsAfterTry reports whether the command waits for the lock after such a call has returned err.
func (o *lockOptions) waitsAfterTry(err error) bool {
	mayGetItLater := errors.Is(err, conch.ErrTaken) || errors.Is(err, client.ErrPeerFailed)
	return mayGetItLater && !o.try
}

// waitIsOver reports whether the time of --wait has passed.
func (o *lockOptions) waitIsOver() bool { return o.wait > 0 && time.Since(o.began) >= o.wait }

// tryToTake acquires a lock, and others with it, if all are free.
func tryToTake(ctx context.Context, first *conch.Mutex, others []*conch.Mutex) (*held, error) {
	if len(others) == 0 {
		return heldAlone(first.TryLock(ctx))
	}

	all, err := conch.TryLockAll(ctx, append([]*conch.Mutex{first}, others...)...)
	if err != nil {
		return nil, err
	}
	return heldTogether(first, all), nil
}

// take waits for a lock, and others with it, for as long as --wait allows.
func (o *lockOptions) take(ctx context.Context, first *conch.Mutex, others []*conch.Mutex) (hold *held, err error) {
	// A deadline of ctx could end the record of a job's start, and so use up an attempt.
	if o.wait > 0 {
		first = first.With(conch.WithWait(o.wait), cmdjob.WaitSince(o.began))
	}

	if len(others) == 0 {
		hold, err = heldAlone(first.Lock(ctx))
	} else {
		hold, err = o.takeAll(ctx, first, others)
	}
	if !errors.Is(err, client.ErrPeerFailed) {
		return hold, err
	}

	// The peer has failed during a job's start, and the wait had ended, so nobody has asked again.
	if o.waitIsOver() {
		return nil, errors.Join(err, conch.ErrNotAcquired)
	}
	if ctx.Err() != nil {
		return nil, &conch.LockError{Lock: first.Name(), Err: context.Cause(ctx)}
	}
	return nil, err
}

// takeAll waits for the locks of --and. Lock asks again by itself if the peer fails, but LockAll gives up
// when it loses a lock that it has already. The command has not started then, so it can begin again.
func (o *lockOptions) takeAll(ctx context.Context, first *conch.Mutex, others []*conch.Mutex) (*held, error) {
	mutexes := append([]*conch.Mutex{first}, others...)
	for {
		all, err := conch.LockAll(ctx, mutexes...)
		if err == nil {
			return heldTogether(first, all), nil
		}

		// A job's start may fail after the wait is over. Another call would only hide that cause.
		failedTooLate := o.waitIsOver() && errors.Is(err, conch.ErrNoRecord)
		if failedTooLate || !errors.Is(err, client.ErrPeerFailed) {
			return nil, err
		}
	}
}
