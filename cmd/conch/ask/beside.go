package ask

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/cmdjob"
	"github.com/conchlock/conch/view"
)

// This file lists jobs for the commands that mainly show something else.

// errLongList takes the place of exit.ErrStopped, since the peer answers the command's other questions.
var errLongList = fmt.Errorf("the list takes longer than %s; conch jobs waits for it", exit.AnswerTime)

// listBeside calls list for a short time. If the peer cannot list the jobs, the result says why.
func listBeside(ctx context.Context, list func(context.Context) (view.Jobs, error)) *view.Jobs {
	ctx, cancel := context.WithTimeoutCause(ctx, exit.AnswerTime, errLongList)
	defer cancel()
	jobs, err := list(ctx)
	if err == nil {
		return &jobs
	}

	jobs = view.Jobs{Jobs: []view.Job{}, Silent: []view.Silent{}}
	if !errors.Is(err, conch.ErrNotesUnsupported) {
		jobs.Incomplete, jobs.Stale = exit.Unprefixed(err).Error(), true
	}
	return &jobs
}

// jobBeside returns a list with the job of one lock, if there is one.
func jobBeside(ctx context.Context, c *client.Client, lock string) *view.Jobs {
	list := listBeside(ctx, func(ctx context.Context) (view.Jobs, error) { return cmdjob.JobsFrom(ctx, c, lock) })
	list.Jobs = slices.DeleteFunc(list.Jobs, func(j view.Job) bool { return j.Name != lock })
	return list
}

// lookWhile returns the view of a lock, or of all, and calls list meanwhile. Each of the two may wait for
// a peer that has frozen.
func lookWhile(ctx context.Context, c *client.Client, lock string, list func()) (view.View, error) {
	var listing sync.WaitGroup
	defer listing.Wait()
	listing.Go(list)
	return exit.Within(ctx, func(ctx context.Context) (view.View, error) { return c.Look(ctx, lock) })
}

// lookWithJob returns the view of a lock and its job. Without a lock, it returns the view of all and no list.
func lookWithJob(ctx context.Context, c *client.Client, lock string) (v view.View, job *view.Jobs, err error) {
	v, err = lookWhile(ctx, c, lock, func() {
		if lock != "" {
			job = jobBeside(ctx, c, lock)
		}
	})
	return v, job, err
}
