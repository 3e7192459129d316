package lock

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/show"
)

// work is what a command does with its lock. If run or miss returns again, the command asks for the lock
// once more. Otherwise it ends with the error, which has the exit code.
type work interface {
	// acquire waits for the lock.
	acquire(context.Context) (*held, error)
	// run does the work, and releases the lock.
	run(context.Context, *held) (again bool, ended error)
	// miss deals with an error of acquire.
	miss(context.Context, error) (again bool, ended error)
}

// compete asks for the lock until the work says how the command ends.
//
// The client waits for a peer and for the lock. This loop only adds what a command repeats: the attempts of
// a job that has failed, and the candidacies of conch lead.
func compete(ctx context.Context, w work) error {
	for {
		hold, err := w.acquire(ctx)

		var again bool
		if err == nil {
			again, err = w.run(ctx, hold)
		} else {
			again, err = w.miss(ctx, err)
		}
		if !again {
			return err
		}
	}
}

// contender asks a source for the locks of a request, and turns the outcome into a message and an exit code.
type contender struct {
	request
	source source
	teller

	// Open sets these two.
	from  conch.Locks
	limit timeLimit

	peerGone bool // The machine is shutting down, and the peer will not answer any more.
}

// newContender returns a contender for the source that the flags name. It asks nothing yet.
func newContender(t teller, r request, f *sourceFlags, p patience) *contender {
	return &contender{request: r, source: f.choose(t, r.label, p), teller: t}
}

// open reaches the source. The time of --wait counts from this call.
func (c *contender) open(ctx context.Context) error {
	c.limit = timeLimit{try: c.try, wait: c.wait, began: time.Now()}
	opening, cancel := c.limit.forOpening(ctx)
	defer cancel()

	from, err := c.source.open(opening, c.limit)
	if why, ok := errors.AsType[gaveUp](err); ok {
		return c.notAcquired(ctx, fmt.Errorf("lock %q: %w: %w", c.lock, conch.ErrNotAcquired, why.error))
	}
	if err != nil {
		return err
	}

	c.from = from
	return nil
}

// acquire waits for the lock and for those of --and, for as long as the request says.
func (c *contender) acquire(ctx context.Context) (*held, error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	if s, ok := c.from.(*sharedSession); ok {
		forget := context.AfterFunc(s.shared.Gone, func() { stop(errPeerEnded) })
		defer forget()
	}

	// These options apply to all of the locks.
	options := append([]conch.Option{conch.WithLabel(c.label), conch.WithTrace(c.trace)}, c.options...)
	say := c.say
	if out := c.terminal(); !c.limit.try && show.Redraws(out) {
		line := newWaitLine(out, c.lock)
		defer line.end()
		say = line.above(say)
		options = append(options, conch.WithProgress(line.tell))
	}

	// Only the first lock can be shared or reserved, or have a job.
	first := c.notForItself(c.share.mutex(c.from, c.lock), stop).With(options...).With(c.reserve.options(c.lock, say)...)
	if c.job.exists() {
		slow, end := warnIfSlow(say, show.IsTerminal(c.terminal()))
		defer end()
		first = first.With(c.job.mutexOptions(c.lock, say)...).With(conch.WithRecordProgress(slow))
	}

	var others []*conch.Mutex
	for _, name := range c.share.and {
		others = append(others, c.notForItself(c.from.Mutex(name), stop).With(options...))
	}

	if c.limit.triesFirst() {
		hold, err := tryToTake(ctx, first, others)
		if !c.limit.waitsAfterTry(err) {
			return hold, err
		}
	}
	return c.limit.take(ctx, first, others)
}
