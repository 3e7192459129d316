package cron

import (
	"context"
	"fmt"
	"time"

	"github.com/conchlock/conch/internal/cron/cronplan"
	"github.com/conchlock/conch/view"
)

// A listing is a list of the cluster's jobs, and the minute in which it was made.
type listing struct {
	minute time.Time
	jobs   view.Jobs

	replacement *cronplan.Replacement // what the list means for the new lines of the shift's file; often nil
}

// listJobs returns the cluster's jobs. All callers in one minute share the first good answer, because a new
// file may have a thousand lines that ask.
func (t *shift) listJobs(ctx context.Context, minute time.Time) (listing, error) {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()

	var last listing
	select {
	case last = <-t.listing:
		defer func() { t.listing <- last }()
	case <-ctx.Done():
		return listing{}, fmt.Errorf("cannot list the jobs: %w", ctx.Err())
	}
	if last.minute.Equal(minute) {
		return last, nil
	}

	jobs, err := t.Client.Jobs(ctx, "")
	if err != nil {
		return listing{}, fmt.Errorf("cannot list the jobs: %w", err)
	}
	if jobs.Stale { // It may lack a pause.
		return listing{}, fmt.Errorf("cannot list the jobs: %s", jobs.Incomplete)
	}

	last = listing{minute, jobs, cronplan.FindReplacement(t.file, jobs)}
	return last, nil
}
