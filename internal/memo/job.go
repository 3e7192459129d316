package memo

import (
	"strings"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/period"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
	"github.com/conchlock/conch/view"
)

// IsJob reports whether the lock remembers anything about runs.
func (m *Memo) IsJob() bool {
	k := &m.kept
	return len(k.GetRuns()) > 0 || k.GetBegun() != nil || k.GetFailed() != nil || k.GetForgotten() != nil
}

// Job sums up the runs under a lock, as they stand at a given time. The token is that of the lock's
// holder, or 0 if it has none.
func (m *Memo) Job(name string, holder algo.Token, now time.Time) view.Job {
	j := view.Job{Name: name, Runs: len(m.kept.GetRuns()), Forgotten: m.kept.GetForgotten().GetCount()}
	var latest *Run
	if r := m.newest(); r != nil {
		j.Success = new(decodeRun(r))
		latest = j.Success
	}
	if a := m.lastFailure(holder); a != nil {
		j.Failure = decodeFailure(a)
		if j.Failing = m.failing(a); j.Failing {
			latest = &j.Failure.Run
		}
	}
	if r, ok := m.Begun(holder); ok {
		r.Took = max(0, now.Sub(r.At))
		j.Running, latest = &r, &r
	}
	if latest == nil {
		return j
	}
	if p, ok := period.Parse(latest.Key); ok {
		j.Schedule, j.Due = p.Schedule.String(), printableTime(m.due(&j, p))
		j.Overdue = !now.Before(j.Due)
	}
	return j
}

func decodeFailure(a *conchv1.Attempt) *view.Failure {
	return &view.Failure{
		Run: decodeRun(a.GetRun()), ExitCode: int(a.GetExitCode()), Error: a.GetError(),
		Count: int(a.GetFailures()), Since: printableTime(a.GetSince().AsTime()),
	}
}

// due returns view.Job.Due, given the period of the latest run.
func (m *Memo) due(j *view.Job, latest period.Period) time.Time {
	_, kind, _ := strings.Cut(latest.Key(), "/")
	var done string // Keys of one kind are in the order of their periods.
	for _, r := range m.kept.GetRuns() {
		if _, rest, _ := strings.Cut(r.GetKey(), "/"); rest == kind {
			done = max(done, r.GetKey())
		}
	}
	open := latest
	if done == latest.Key() {
		open = latest.Next()
	} else if p, ok := period.Parse(done); ok {
		open = p.Next()
	} else if j.Failing && j.Failure.Since.Before(latest.Start()) {
		open = latest.Schedule.At(j.Failure.Since)
	}
	if j.Running != nil && j.Running.Key == open.Key() {
		open = open.Next()
	}
	return open.End()
}
