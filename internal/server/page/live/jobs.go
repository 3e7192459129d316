package live

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/conchlock/conch/internal/access/rights"
	"github.com/conchlock/conch/internal/jobs/runners"
	"github.com/conchlock/conch/view"
)

// Digest has what package view concludes about a job, so that the page agrees with conch jobs.
type Digest struct {
	view.Advice
	Warnings   []string  `json:"warnings,omitempty"`
	Pause      string    `json:"pause,omitempty"` // by whom, for how long and why
	Next       time.Time `json:"next,omitzero"`
	FailureEnd time.Time `json:"failure_end,omitzero"` // zero if only the start is known
	LateSince  time.Time `json:"late_since,omitzero"`  // the scheduled time of a run that is late
	NoRun      bool      `json:"no_run,omitempty"`     // The record has no run.
	Headline   string    `json:"headline,omitempty"`   // only if a run gives no sign of life
	Zone       string    `json:"zone,omitempty"`       // of the job's line in its crontab, as in the IANA database
	// These are the machines of the job's runs.
	SucceededOn string `json:"succeeded_on,omitempty"`
	FailedOn    string `json:"failed_on,omitempty"`
	RunningOn   string `json:"running_on,omitempty"`
}

// digest takes the job's runners, and whether too few voters have answered.
func digest(j view.Job, crontabs runners.Crontabs, stale bool, may *rights.Rights, now time.Time) Digest {
	j = *crontabs.ForPeople(j, stale)
	d := Digest{Advice: crontabs.Advice(&j, now), Next: j.NextRun(), NoRun: !j.HasRun()}
	d.Steps = may.Advise(j.Name, d.Steps...)

	if local := j.In(now); local.Location() != now.Location() {
		now, d.Zone = local, local.Location().String()
	}
	if delay := j.LateBy(now); delay > 0 {
		d.LateSince = now.Add(-delay)
	}
	if j.Unknown != nil {
		d.Headline = j.Headline(now)
	}
	if j.Success != nil {
		d.SucceededOn = j.Success.Host()
	}
	if j.Running != nil {
		d.RunningOn = j.Running.Host()
	}
	if j.Failure != nil {
		d.FailedOn = j.Failure.Host()
		if end, known := j.Failure.End(); known {
			d.FailureEnd = end
		}
	}
	if j.Pause != nil {
		d.Pause = j.Pause.Describe(now)
		j.Pause = nil // The warning about a long pause would repeat the advice.
	}
	d.Warnings = j.Warnings(now)
	return d
}

// JobList is the list of all jobs.
type JobList struct {
	view.Jobs
	Unanswered bool              `json:"unanswered,omitempty"` // The list is empty, and Incomplete has the error.
	Digests    map[string]Digest `json:"digests"`              // by the name of the job
	// Crontabs says where each crontab is active, and which versions its runners use.
	Crontabs []string `json:"crontabs,omitempty"`

	runners runners.Crontabs
}

func jobsOf(ctx context.Context, s Source) *JobList {
	list, err := s.Jobs(ctx, "")
	if err != nil {
		return unanswered(err)
	}

	list.At = list.At.Local()
	crontabs := runners.Find(ctx, s.Look, list.Jobs)
	l := &JobList{Jobs: list, Crontabs: crontabs.Describe(list.Jobs), Digests: make(map[string]Digest, len(list.Jobs)), runners: crontabs}
	may := rights.Of(s)
	for _, j := range list.Jobs {
		d := digest(j, crontabs, list.Stale, may, list.At)
		// All lines of a crontab have the same advice, so the list keeps only the command for a rerun.
		// A dead run also keeps the command that ends the wait.
		if rerun := j.RerunLine("To run it again"); j.Unknown == nil && slices.Contains(d.Steps, rerun) {
			d.Steps = []view.Action{rerun}
		}
		l.Digests[j.Name] = d
	}

	// A date after the year 9999 must not keep the other news from the page.
	if _, err := json.Marshal(l); err != nil {
		return unanswered(fmt.Errorf("the answer of the peer cannot be shown: %w", err))
	}
	return l
}

func unanswered(err error) *JobList {
	return &JobList{Jobs: view.Jobs{Incomplete: err.Error()}, Unanswered: true}
}

// Runs is the history of one job.
type Runs struct {
	view.History
	Digest Digest `json:"digest"`
}

func runsOf(ctx context.Context, s Source, job string) (Runs, error) {
	history, err := s.History(ctx, job)
	j := history.Job
	if err == nil && j == nil && history.Incomplete != "" {
		err = errors.New(history.Incomplete)
	}
	if err != nil || j == nil {
		return Runs{History: history}, err
	}

	d := digest(*j, runners.Find(ctx, s.Look, []view.Job{*j}), history.Stale, rights.Of(s), history.At.Local())
	if j.State != view.JobPaused && j.State != view.JobRetired { // Nothing starts such a job.
		d.Steps = append(d.Steps, stopStep(*j, rights.Of(s)))
	}
	return Runs{History: history, Digest: d}, nil
}

// stopStep is Job.StopEverywhere, with only the pause for a reader who may not end the job's open run.
func stopStep(j view.Job, may *rights.Rights) view.Action {
	if !may.Allow(rights.End, j.Name) {
		j.Running, j.Unknown = nil, nil
	}
	return j.StopEverywhere()
}
