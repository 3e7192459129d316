package live

import (
	"context"
	"slices"
	"time"

	"github.com/conchlock/conch/internal/access/rights"
	"github.com/conchlock/conch/internal/jobs/runners"
	"github.com/conchlock/conch/internal/sys/backoff"
	"github.com/conchlock/conch/view"
)

// Digest has what package view concludes about a job, so that the page agrees with conch jobs.
type Digest struct {
	view.Advice
	Warnings   []string  `json:"warnings,omitempty"`
	Pause      string    `json:"pause,omitempty"` // by whom, for how long and why
	Next       time.Time `json:"next,omitzero"`
	FailureEnd time.Time `json:"failure_end,omitzero"` // zero if only the start is known
	NoRun      bool      `json:"no_run,omitempty"`     // The record has no run.
	Headline   string    `json:"headline,omitempty"`   // only if a run gives no sign of life
	Zone       string    `json:"zone,omitempty"`       // of the job's line in its crontab, as in the IANA database
	// These are the machines of the job's runs.
	SucceededOn string `json:"succeeded_on,omitempty"`
	FailedOn    string `json:"failed_on,omitempty"`
	RunningOn   string `json:"running_on,omitempty"`
}

func digest(j view.Job, crontabs runners.Crontabs, may *rights.Rights, now time.Time) Digest {
	d := Digest{Advice: crontabs.Advice(&j, now), Next: j.NextRun(), NoRun: !j.HasRun()}
	d.Steps = may.Advise(j.Name, d.Steps...)
	if local := j.In(now); local.Location() != now.Location() {
		now, d.Zone = local, local.Location().String()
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

// A question returns news even if the source has not answered. The news then say why.
type question func(context.Context) (n News, answered bool)

func jobsOf(s Source) question {
	return func(ctx context.Context) (News, bool) {
		list, err := s.Jobs(ctx, "")
		if err != nil {
			list = view.Jobs{Incomplete: err.Error()}
		}
		n := News{Jobs: &list, Crontabs: runners.Find(ctx, s.Look, list.Jobs).Describe(list.Jobs), Digests: make(map[string]Digest, len(list.Jobs))}
		may := rights.Of(s)
		for _, j := range list.Jobs {
			d := digest(j, nil, may, list.At.Local())
			// All lines of a crontab have the same advice, so the list keeps only the command for a rerun.
			// A dead run also keeps the command that ends the wait.
			if rerun := j.RerunLine("To run it again"); j.Unknown == nil && slices.Contains(d.Steps, rerun) {
				d.Steps = []view.Action{rerun}
			}
			n.Digests[j.Name] = d
		}
		return n, err == nil
	}
}

func historyOf(s Source, job string) question {
	return func(ctx context.Context) (News, bool) {
		history, err := s.History(ctx, job)
		if err != nil {
			history = view.History{Incomplete: err.Error()}
		}
		n := News{History: &history}
		if j := history.Job; j != nil {
			d := digest(*j, runners.Find(ctx, s.Look, []view.Job{*j}), rights.Of(s), history.At.Local())
			if j.State != view.JobPaused && j.State != view.JobRetired { // Nothing starts such a job.
				d.Steps = append(d.Steps, stopStep(*j, rights.Of(s)))
			}
			n.Digests = map[string]Digest{j.Name: d}
		}
		return n, err == nil
	}
}

// stopStep is Job.StopEverywhere, with only the pause for a reader who may not end the job's open run.
func stopStep(j view.Job, may *rights.Rights) view.Action {
	if !may.Allow(rights.End, j.Name) {
		j.Running, j.Unknown = nil, nil
	}
	return j.StopEverywhere()
}

// poll repeats a question until the context ends: the longer the answer takes, the less often. A source
// that cannot answer may still tell of locks.
func poll(ctx context.Context, source int, tell func(News) error, ask question) {
	for {
		began := time.Now()
		within, cancel := context.WithTimeout(ctx, patience)
		n, answered := ask(within)
		cancel()
		rest := jobsRest
		if answered {
			rest = max(rest, 10*time.Since(began))
		}
		if n.Source = source; tell(n) != nil || !backoff.Sleep(ctx, rest) {
			return
		}
	}
}
