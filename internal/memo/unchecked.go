package memo

import (
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// Earlier releases keep a job's pause and limit, but do not read them. To tell their runs from others,
// all other runs are marked as checked while the job has a pause or a limit.

// restricted reports whether the lock has recorded a pause or a limit.
func (m *Memo) restricted() bool {
	return m.kept.GetPause() != nil || m.kept.GetLimit().GetAttempts() != 0
}

// acceptRuns is called before a job gets a pause or a limit. If it had neither, then no run so far
// has ignored one.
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

// unchecked returns a recent run that is not marked, or nil. A failure is recent until another key
// succeeds, and a success until the next one.
func (m *Memo) unchecked() *Run {
	recent := []*conchv1.Run{m.kept.GetBegun().GetRun(), m.newest()}
	if a := m.kept.GetFailed(); m.failing(a) || sameKey(a.GetRun().GetKey(), m.newest().GetKey()) {
		recent = append(recent, a.GetRun())
	}
	for _, r := range recent {
		if r != nil && !r.GetChecked() {
			return new(decodeRun(r))
		}
	}
	return nil
}
