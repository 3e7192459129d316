package partition

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/view"
)

// Replicas of different releases meet during a deployment, so these constants must not change.
const (
	membersSuffix = "/members"
	activeSuffix  = "/active"
	planSuffix    = "/plan"

	// The lock of the members is a semaphore with this much room for each partition. That is enough for all
	// replicas, and a semaphore admits only callers that agree on its size.
	roomPerPartition = 1000
)

// The pause after a failure doubles from minPause to maxPause.
const minPause, maxPause = time.Second, 10 * time.Second

// slowStop is how long a function may take to return before a warning.
const slowStop = 10 * time.Second

var (
	errReturned = errors.New("the function has returned nil before its context ended: it must run until then")
	errExited   = errors.New("a function has panicked or called runtime.Goexit")
)

// replica is one call of Run.
type replica struct {
	locks  conch.Locks
	name   string
	n      int
	work   Func
	handle func(error)
	abort  context.CancelCauseFunc // makes Run return an error
}

// join serves as a member until ctx ends or the membership is lost. It waits while the members have another
// number of partitions.
func (r *replica) join(ctx context.Context) error {
	members := r.locks.Semaphore(r.name+membersSuffix, r.n*roomPerPartition).Locker(1)
	for first := true; ctx.Err() == nil; first = false {
		err := members.DoHold(ctx, r.serve)
		if !errors.Is(err, conch.ErrLimit) {
			return err
		}

		if first {
			r.report(fmt.Errorf("waiting until all replicas that do not run with %d partitions have stopped: %w", r.n, err))
		}
		sleep(ctx, minPause)
	}
	return nil
}

// serve follows the plan, and is a candidate for making it. It returns only when all work has stopped,
// because the member's hold keeps replicas with another number of partitions out. It stops being active
// without waiting for that, so that a slow function delays only its own partition.
func (r *replica) serve(ctx context.Context, member *conch.Hold) error {
	if r.countOlder(ctx, uint64(member.Token())) >= MaxReplicas {
		return fmt.Errorf("%w: %d others are running, which is the limit", ErrTooManyReplicas, MaxReplicas)
	}

	var tasks sync.WaitGroup
	err := r.locks.RWMutex(r.name+activeSuffix).RLocker().DoHold(ctx, func(ctx context.Context, active *conch.Hold) error {
		tasks.Go(func() {
			r.retry(ctx, func(ctx context.Context) error { return r.locks.Lead(ctx, r.name+planSuffix, r.lead) })
		})
		r.follow(ctx, uint64(active.Token()), &tasks)
		return nil
	})
	tasks.Wait()
	return err
}

// countOlder returns how many members have certainly joined before the given one, and are still running.
func (r *replica) countOlder(ctx context.Context, id uint64) (count int) {
	v, _ := r.locks.Look(ctx, r.name+membersSuffix) // After an error, it lists nobody. The leader keeps the limit, too.
	for _, h := range v.Lock(r.name + membersSuffix).Sharers {
		if h.Token < id && !h.Silent {
			count++
		}
	}
	return count
}

// follow starts and stops a task for each partition that the plan gives to a replica, until ctx ends.
// It also returns if the peer has no room for its watch, because the replica would never learn of its share.
func (r *replica) follow(ctx context.Context, id uint64, tasks *sync.WaitGroup) {
	ctx, leave := context.WithCancel(ctx)
	defer leave()

	stops := make([]context.CancelFunc, r.n)
	ended := make([]chan struct{}, r.n) // of the latest task of each partition
	start := func(partition int) {
		ctx, stop := context.WithCancel(ctx)
		previous, done := ended[partition], make(chan struct{})
		stops[partition], ended[partition] = stop, done
		tasks.Go(func() {
			defer close(done)
			if previous != nil {
				<-previous // It may still be running, even without its lock.
			}
			r.retry(ctx, func(ctx context.Context) error { return r.own(ctx, partition) })
		})
	}

	var note string
	apply := func(v view.View) error {
		latest := v.Lock(r.name + planSuffix).Note
		if v.Incomplete != "" || latest == note {
			return nil
		}

		note = latest
		for partition, owner := range r.read([]byte(note)) {
			switch running := stops[partition] != nil; {
			case owner == id && !running:
				start(partition)
			case owner != id && running:
				stops[partition]()
				stops[partition] = nil
			}
		}
		return nil
	}
	r.retry(ctx, func(ctx context.Context) error {
		err := r.locks.Watch(ctx, r.name+planSuffix, apply)
		if errors.Is(err, client.ErrTooMany) {
			leave()
		}
		return err
	})
}

// read returns the plan in a note, or nil if it has none for this number of partitions.
func (r *replica) read(note []byte) plan {
	p, err := decode(note)
	if err != nil {
		r.report(fmt.Errorf("ignoring the note of %q: %w", r.name+planSuffix, err))
	}
	if len(p) != r.n {
		return nil
	}
	return p
}

// own calls the function of a partition once, with its lock held. It reports the function's error, and returns
// only that of the lock. So no error of the function can be mistaken for one that ends Run.
func (r *replica) own(ctx context.Context, partition int) error {
	lock := r.locks.Mutex(r.name + "/" + strconv.Itoa(partition))
	err := lock.DoHold(ctx, func(ctx context.Context, hold *conch.Hold) error {
		if ctx.Err() != nil { // The membership may be over.
			return nil
		}

		returned := make(chan struct{})
		defer close(returned)
		defer context.AfterFunc(ctx, func() { r.warnIfSlow(partition, returned) })()

		err := r.work(ctx, partition, hold)
		if err == nil && ctx.Err() == nil {
			err = errReturned
		}
		if err != nil && !isOnlyEndOf(ctx, err) {
			r.report(fmt.Errorf("partition %d: %w", partition, err))
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("partition %d: %w", partition, err)
	}
	return nil
}

// warnIfSlow reports a partition unless returned is closed within slowStop.
func (r *replica) warnIfSlow(partition int, returned <-chan struct{}) {
	select {
	case <-returned:
	case <-time.After(slowStop):
		r.report(fmt.Errorf("partition %d: the function is still running %v after its context ended: make it return sooner", partition, slowStop))
	}
}

// retry calls f again and again, with pauses, until ctx ends. It reports the errors of f.
func (r *replica) retry(ctx context.Context, f func(context.Context) error) {
	// Otherwise the replica would keep a share on which nobody works.
	defer func() {
		if ctx.Err() == nil {
			r.abort(errExited)
		}
	}()

	for pause := minPause; ctx.Err() == nil; pause = min(2*pause, maxPause) {
		began := time.Now()
		err := f(ctx)
		switch {
		case err == nil || isEndOf(ctx, err):
		case isFinal(err):
			r.abort(err)
		default:
			r.report(err)
		}

		if time.Since(began) > maxPause {
			pause = minPause
		}
		sleep(ctx, pause)
	}
}

func (r *replica) report(err error) { r.handle(r.wrap(err)) }

func (r *replica) wrap(err error) error { return fmt.Errorf("partitions of %q: %w", r.name, err) }

// isEndOf reports whether an error is the result of the end of ctx.
func isEndOf(ctx context.Context, err error) bool {
	return ctx.Err() != nil && (errors.Is(err, ctx.Err()) || errors.Is(err, context.Cause(ctx)))
}

// isOnlyEndOf is like isEndOf, but is false if another error has been joined to that of ctx.
func isOnlyEndOf(ctx context.Context, err error) bool {
	var joined interface{ Unwrap() []error }
	isCause := errors.Is(context.Cause(ctx), err) // The cause may be a joined error itself.
	if isCause || !errors.As(err, &joined) {
		return isEndOf(ctx, err)
	}
	return !slices.ContainsFunc(joined.Unwrap(), func(err error) bool { return !isOnlyEndOf(ctx, err) })
}

// isFinal reports whether waiting cannot cure an error.
func isFinal(err error) bool {
	return errors.Is(err, conch.ErrClosed) || errors.Is(err, client.ErrDenied) || errors.Is(err, ErrTooManyReplicas) ||
		errors.Is(err, conch.ErrNotShared) || errors.Is(err, conch.ErrNotesUnsupported)
}

func sleep(ctx context.Context, pause time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(pause):
	}
}
