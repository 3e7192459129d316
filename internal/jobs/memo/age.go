package memo

import (
	"time"

	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// Idle reports whether the lock has the remains of a job that is not paused, and has neither begun nor
// ended a run within some time. The remains may be just a pause that is over. A line that has
// entered or left its crontab within that time is not idle either.
func (m *Memo) Idle(now time.Time, length time.Duration) bool {
	k := &m.kept
	if m.pause(now) != nil || !m.IsJob() && k.GetPause() == nil {
		return false
	}
	recent := func(at time.Time, took time.Duration) bool { return length > 0 && now.Sub(at.Add(took)) < length }
	for _, r := range append([]*conchv1.Run{k.GetBegun().GetRun(), k.GetFailed().GetRun()}, k.GetRuns()...) {
		if r != nil && recent(r.GetAt().AsTime(), r.GetTook().AsDuration()) {
			return false
		}
	}
	if c := k.GetCrontab(); c != nil && recent(c.GetSince().AsTime(), 0) {
		return false
	}
	// Forgotten runs and counts of attempts have no dates, so they alone do not tell the age of a record.
	onlyCounts := m.hasRuns() && k.GetBegun() == nil && k.GetFailed() == nil
	return length == 0 || len(k.GetRuns()) > 0 || k.GetForgotten() == nil && !onlyCounts
}

// ForgetJob is like ForgetAll, but also removes a pause that is over.
func (m *Memo) ForgetJob(now time.Time) {
	m.settle(now)
	m.ForgetAll()
}
