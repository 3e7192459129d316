package conchgocron

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/view"
)

const (
	// standBack is how long a scheduler leaves the lock to one that has lost it and may still run
	// the job.
	standBack = 2 * time.Second
	// lateRecord is how long a run that has returned without its lock waits for it, to be recorded.
	// It is less than gocron gives a job at Shutdown.
	lateRecord = 5 * time.Second
)

// These are the reasons that are stored with a failed run.
var (
	errStopped  = errors.New("the run was told to stop")
	errOverlap  = errors.New("an earlier run has lost its lock, and is still going on in the same scheduler")
	errNoResult = errors.New("gocron has reported no result: the job has panicked, a hook has skipped it, " +
		"or gocron.WithMonitorStatus has replaced the monitor of WithLocker")
)

// jobError hides the text of a job's error, which may contain a secret. It wraps the error, which may have
// an exit code.
type jobError struct{ err error }

func (jobError) Error() string   { return "its function has returned an error; see the program's log" }
func (e jobError) Unwrap() error { return e.err }

// run is one run of a job under a Locker. It implements gocron.Lock.
type run struct {
	job    context.Context // It ends when the scheduler tells the job to stop.
	log    *slog.Logger
	mutex  *conch.Mutex
	forget func() // takes the run out of the scheduler's open runs

	// These belong to keep until kept is closed.
	hold   *conch.Hold
	unlock func() error

	returned, kept chan struct{}
	giveUp         context.CancelFunc

	result atomic.Pointer[error] // nil until gocron has reported one
}

// lock acquires the lock, and stays inside DoHold until unlock is called. So Close takes the job for a
// running function, and does not release its lock.
func (r *run) lock(ctx context.Context, options ...conch.Option) error {
	holds, unlocked, ended := make(chan *conch.Hold), make(chan struct{}), make(chan struct{})
	var refusal error // Once the lock is acquired, this only says that the hold has ended.
	go func() {
		defer close(ended)
		refusal = r.mutex.DoHold(ctx, func(_ context.Context, hold *conch.Hold) error {
			holds <- hold
			<-unlocked
			return nil
		}, options...)
	}()

	select {
	case <-ended:
		return refusal
	case hold := <-holds:
		r.hold = hold
		r.unlock = sync.OnceValue(func() error {
			err := hold.Unlock() // This comes first, so that DoHold cannot record a result of its own.
			close(unlocked)
			<-ended
			return err
		})
		return nil
	}
}

// quietly is for a run that would be warned of its own earlier hold.
func quietly() conch.Option { return conch.WithWarnings(func(string) {}) }

// errStandBack ends a call of Lock before it has recorded the beginning of a run.
var errStandBack = errors.New("the previous run may still go on")

// acquire waits for the lock. If the previous run may still go on, it lets that one go first.
func (r *run) acquire(ctx context.Context, peer Peer) error {
	// A run that began only to stand back would count as a failure. Lock warns of an unfinished run
	// before it begins the next one, so the warning is the moment to withdraw.
	first, withdraw := context.WithCancelCause(ctx)
	defer withdraw(nil)
	warn := func(text string) {
		r.log.Warn("conch: " + text)
		if first.Err() == nil && mayBeUnfinished(first, peer, r.mutex.Name()) {
			withdraw(errStandBack)
		}
	}
	err := r.lock(first, conch.WithWarnings(warn))
	if !errors.Is(err, errStandBack) {
		return err
	}

	select {
	case <-time.After(standBack):
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return r.lock(ctx, quietly())
}

// mayBeUnfinished reports whether a warning may be about a run that has left no result. Other
// warnings can come with every run, and must not delay it.
func mayBeUnfinished(ctx context.Context, peer Peer, lock string) bool {
	if w, ok := peer.(withOptions); ok {
		return mayBeUnfinished(ctx, w.peer, lock)
	}

	records, ok := peer.(interface {
		History(ctx context.Context, lock string) (view.History, error)
	})
	if !ok {
		return true
	}

	ctx, cancel := context.WithTimeout(ctx, standBack)
	defer cancel()
	history, err := records.History(ctx, lock)
	if err != nil || history.Incomplete != "" {
		return true
	}
	job := history.Job
	return job != nil && (job.Failing || job.Running != nil || job.Unknown != nil)
}

// keep takes the lock again whenever it is lost, until the job has returned.
func (r *run) keep(ctx context.Context) {
	defer close(r.kept)
	for {
		select {
		case <-r.returned:
		case <-r.hold.Context().Done():
		}
		cause := context.Cause(r.hold.Context())
		if !errors.Is(cause, conch.ErrLost) {
			return
		}
		r.log.Warn("conchgocron: the job goes on without its lock; conchgocron.Task would stop it", "error", cause)
		_ = r.unlock() // It returns the cause.

		// The same run goes on, so it must not need another attempt.
		err := r.lock(ctx, quietly(), conch.Rerun())
		if err != nil {
			r.log.Warn("conchgocron: the job does not get its lock back, and may count as failed", "error", err)
			return
		}
	}
}

// report takes the error that the job has returned. Whether the job was told to stop has to be decided now,
// because gocron ends the context of a job's last run before it calls Unlock.
func (r *run) report(err error) {
	switch {
	case err != nil:
		r.log.Error("conchgocron: the job has failed", "error", err)
		err = jobError{err}
	case r.job.Err() != nil:
		err = errStopped
	}
	r.result.Store(&err)
}

// Unlock implements gocron.Lock. It records the run's result.
func (r *run) Unlock(ctx context.Context) error {
	select {
	case <-r.returned:
		return conch.ErrUnlocked
	default:
		close(r.returned)
	}
	r.forget()

	late := time.AfterFunc(lateRecord, r.giveUp)
	<-r.kept
	late.Stop()
	r.giveUp()

	failure := errNoResult
	if reported := r.result.Load(); reported != nil {
		failure = *reported
	}
	return r.end(ctx, failure)
}

// end records a success or a failure, and releases the lock. It logs its problems, because gocron drops
// the error of Unlock.
func (r *run) end(ctx context.Context, failure error) error {
	ctx = context.WithoutCancel(ctx)
	if failure != nil {
		r.log.Warn("conchgocron: the run counts as failed", "reason", failure)
		return errors.Join(r.hold.Fail(ctx, failure), r.unlock())
	}

	err := r.hold.Complete(ctx)
	if err != nil {
		r.log.Warn("conchgocron: the run is not recorded", "error", err)
	}
	return errors.Join(err, r.unlock())
}
