package lock

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/hold/option"
)

// timeLimit is the time that --wait or --try leaves for reaching a peer and getting the locks.
type timeLimit struct {
	try   bool
	wait  time.Duration // 0 for no limit
	began time.Time
}

// deadline returns when the command stops waiting, or the zero time if it never does.
func (l timeLimit) deadline() time.Time {
	if !l.try && l.wait == 0 {
		return time.Time{}
	}
	return l.began.Add(l.wait)
}

// openTime is how long a command has to reach a peer, however short --wait is.
const openTime = time.Second

// forOpening returns a context that ends when the time to reach a peer is over.
func (l timeLimit) forOpening(ctx context.Context) (context.Context, context.CancelFunc) {
	if l.deadline().IsZero() {
		return ctx, func() {}
	}

	length := max(cmp.Or(l.wait, 2*exit.AnswerTime), openTime)
	return context.WithTimeoutCause(ctx, length, errors.New(exit.Late(length)))
}

// shortWait may be too short to ask the voters. A command with less time left first tries the
// lock, so that it gets a free one.
const shortWait = 500 * time.Millisecond

// triesFirst reports whether the command begins with a call that does not wait for a holder.
func (l timeLimit) triesFirst() bool {
	littleTimeLeft := l.wait > 0 && time.Until(l.deadline()) < shortWait
	return l.try || littleTimeLeft
}

// waitsAfterTry reports whether the command waits for the lock after such a call has returned err.
func (l timeLimit) waitsAfterTry(err error) bool {
	mayGetItLater := errors.Is(err, conch.ErrTaken) || errors.Is(err, client.ErrPeerFailed)
	return mayGetItLater && !l.try
}

// isOver reports whether the time of --wait has passed.
func (l timeLimit) isOver() bool { return l.wait > 0 && time.Since(l.began) >= l.wait }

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
func (l timeLimit) take(ctx context.Context, first *conch.Mutex, others []*conch.Mutex) (hold *held, err error) {
	// A deadline of ctx could end the record of a job's start, and so use up an attempt.
	if l.wait > 0 {
		first = first.With(conch.WithWait(l.wait), option.WaitSince(l.began))
	}

	if len(others) == 0 {
		hold, err = heldAlone(first.Lock(ctx))
	} else {
		hold, err = l.takeAll(ctx, first, others)
	}
	if !errors.Is(err, client.ErrPeerFailed) {
		return hold, err
	}

	// The peer has failed during a job's start, and the wait had ended, so nobody has asked again.
	if l.isOver() {
		return nil, errors.Join(err, conch.ErrNotAcquired)
	}
	if ctx.Err() != nil {
		return nil, &conch.LockError{Lock: first.Name(), Err: context.Cause(ctx)}
	}
	return nil, err
}

// takeAll waits for the locks of --and. Lock asks again by itself if the peer fails, but LockAll gives up
// when it loses a lock that it has already. The command has not started then, so it can begin again.
func (l timeLimit) takeAll(ctx context.Context, first *conch.Mutex, others []*conch.Mutex) (*held, error) {
	mutexes := append([]*conch.Mutex{first}, others...)
	for {
		all, err := conch.LockAll(ctx, mutexes...)
		if err == nil {
			return heldTogether(first, all), nil
		}

		// A job's start may fail after the wait is over. Another call would only hide that cause.
		failedTooLate := l.isOver() && errors.Is(err, conch.ErrNoRecord)
		if failedTooLate || !errors.Is(err, client.ErrPeerFailed) {
			return nil, err
		}
	}
}
