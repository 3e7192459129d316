package memo

import (
	"slices"
	"time"

	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// Earlier releases keep a job's pause and limit, but do not read them. To tell their runs from others,
// all other runs are marked as checked if the job has a limit, or has had a pause.

// restricted reports whether the lock has recorded a pause or a limit.
func (m *Memo) restricted() bool {
	return m.kept.GetPause() != nil || m.kept.GetLimit().GetAttempts() != 0
}

// marksRuns reports whether a new run is to be marked.
func (m *Memo) marksRuns() bool { return m.restricted() || len(m.kept.GetPastPauses()) > 0 }

// acceptRuns is called before a job gets a pause or a limit. If it has neither now, the runs so far
// are not held against the new one.
func (m *Memo) acceptRuns() {
	if m.restricted() {
		return
	}
	for _, r := range append([]*conchv1.Run{m.kept.GetBegun().GetRun(), m.kept.GetFailed().GetRun()}, m.kept.GetRuns()...) {
		if r != nil {
			r.Checked = true
		}
	}
}

// unchecked returns a recent run that has ignored a pause or a limit, or nil. A failure is recent until
// another key succeeds, and a success until the next one.
func (m *Memo) unchecked(now time.Time) *Run {
	if !m.marksRuns() {
		return nil
	}
	inForce := m.pause(now) != nil || m.kept.GetLimit().GetAttempts() != 0
	recent := []*conchv1.Run{m.kept.GetBegun().GetRun(), m.newest()}
	if a := m.kept.GetFailed(); m.failing(a) || sameKey(a.GetRun().GetKey(), m.newest().GetKey()) {
		recent = append(recent, a.GetRun())
	}
	for _, r := range recent {
		during := func(s span) bool { return r.GetAt().AsTime().After(s.since) && r.GetAt().AsTime().Before(s.until) }
		if r != nil && !r.GetChecked() && (inForce || slices.ContainsFunc(m.pauses(now), during)) {
			return new(decodeRun(r))
		}
	}
	return nil
}
