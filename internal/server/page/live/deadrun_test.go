package live

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/view"
)

// withJobs is a source that can only list its jobs.
type withJobs struct {
	Source
	list view.Jobs
}

func (s withJobs) Jobs(context.Context, string) (view.Jobs, error) { return s.list, nil }

func TestListSaysWhatBecomesOfADeadRun(t *testing.T) {
	now := time.Date(2027, 1, 8, 3, 1, 0, 0, time.UTC)
	job := view.Job{
		Name: "shop/x", State: view.JobUnknown, Schedule: "0 3 * * * in Europe/Berlin", Attempts: 1, AttemptsUsed: 1, Token: 7,
		Unknown:     &view.Run{By: "web1", Starter: view.StartedByCommand},
		Reservation: &view.Reservation{Token: 7, Renewed: now.Add(-time.Minute), Until: now.Add(4 * time.Minute)},
		Crontab:     view.Crontab{Name: "shop", File: "tab", Dir: "/srv"},
	}
	list := jobsOf(t.Context(), withJobs{list: view.Jobs{At: now, Jobs: []view.Job{job}}})

	d := list.Digests[job.Name]
	if !strings.HasSuffix(d.Headline, "counts as failed at 04:05 CET, when its lease ends. It is not repeated (--attempts 1)") {
		t.Errorf("the headline is %q", d.Headline)
	}
	if len(d.Steps) != 2 || !strings.HasSuffix(d.Steps[0].Command, "--now") || !strings.HasSuffix(d.Steps[1].Command, "--rerun shop/x") {
		t.Errorf("the steps are %q", d.Steps)
	}
}
