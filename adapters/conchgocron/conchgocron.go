// Package conchgocron runs the jobs of several gocron schedulers on one machine at a time,
// with locks of Conch.
//
// With a Locker, each run of a job is done by one of the schedulers, and another one takes
// over if that dies:
//
//	gocron.NewScheduler(gocron.WithDistributedLocker(conchgocron.NewLocker(peer, time.Minute)))
//
// With an Elector, one scheduler runs all jobs for as long as it lives:
//
//	gocron.NewScheduler(gocron.WithDistributedElector(conchgocron.NewElector(ctx, peer, "scheduler")))
package conchgocron

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/go-co-op/gocron/v2"

	"github.com/conchlock/conch"
)

// Peer is a conch.Peer or a client.Client.
type Peer interface {
	Mutex(name string) *conch.Mutex
}

// locker implements gocron.Locker.
type locker struct {
	peer  Peer
	every time.Duration
}

// NewLocker returns a Locker that runs each job at most once in each period of that length,
// on one of the schedulers that use it; see conch.Every. Choose the interval of the jobs.
// For jobs with different ones, give each its own with gocron.WithDistributedJobLocker.
//
// Name the jobs (gocron.WithName): the lock of a job is called like it. A run counts as done
// when it has returned, even with an error, as gocron does not tell. If its scheduler dies
// before that, another one runs the job.
func NewLocker(peer Peer, every time.Duration) gocron.Locker { return &locker{peer, every} }

// Lock implements gocron.Locker. It waits while another scheduler runs the job, and fails
// with conch.ErrDone if that has done it.
func (l *locker) Lock(ctx context.Context, job string) (gocron.Lock, error) {
	hold, err := l.peer.Mutex(job).Lock(ctx, conch.Every(l.every, l.every/2))
	if err != nil {
		return nil, err
	}
	return lock{hold}, nil
}

// lock implements gocron.Lock.
type lock struct{ *conch.Hold }

// Unlock implements gocron.Lock.
func (l lock) Unlock(ctx context.Context) error {
	return errors.Join(l.Complete(ctx), l.Hold.Unlock())
}

// elector implements gocron.Elector.
type elector struct{ latest atomic.Pointer[lead] }

// lead is one term as the leader.
type lead struct {
	ctx  context.Context
	hold *conch.Hold
}

// errFollower means that another scheduler leads.
var errFollower = errors.New("another scheduler leads")

// NewElector returns an Elector that is a candidate for the lead with the given name until
// ctx ends; see conch.Peer.Lead. A job that runs when the lead is lost goes on, and the next
// leader may start it again.
func NewElector(ctx context.Context, peer Peer, name string) gocron.Elector {
	e := new(elector)
	go func() {
		// Once Lead has returned, IsLeader reports that this scheduler does not lead.
		_ = peer.Mutex(name).Lead(ctx, func(ctx context.Context, hold *conch.Hold) error {
			e.latest.Store(&lead{ctx, hold})
			<-ctx.Done()
			return context.Cause(ctx)
		})
	}()
	return e
}

// IsLeader implements gocron.Elector.
func (e *elector) IsLeader(context.Context) error {
	// Hold.Context reads the clock, so a process that was paused knows of its loss at once.
	if l := e.latest.Load(); l == nil || l.hold.Context().Err() != nil || l.ctx.Err() != nil {
		return errFollower
	}
	return nil
}
