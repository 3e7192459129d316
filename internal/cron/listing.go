package cron

import (
	"context"
	"fmt"
	"time"

	"github.com/conchlock/conch/view"
)

// A listing is a list of the cluster's jobs, and the minute in which it was made.
type listing struct {
	minute time.Time
	jobs   view.Jobs
}

// listJobs returns the cluster's jobs. All callers in one minute share the first good answer, because a new
// file may have a thousand lines that ask.
func (t *shift) listJobs(ctx context.Context, minute time.Time) (view.Jobs, error) {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()

	var last listing
	select {
	case last = <-t.listing:
		defer func() { t.listing <- last }()
	case <-ctx.Done():
		return view.Jobs{}, fmt.Errorf("cannot list the jobs: %w", ctx.Err())
	}
	if last.minute.Equal(minute) {
		return last.jobs, nil
	}

	jobs, err := t.Client.Jobs(ctx, "")
	if err != nil {
		return view.Jobs{}, fmt.Errorf("cannot list the jobs: %w", err)
	}
	if jobs.Stale { // It may lack a pause.
		return view.Jobs{}, fmt.Errorf("cannot list the jobs: %s", jobs.Incomplete)
	}

	last = listing{minute, jobs}
	return jobs, nil
}
