package holdlog

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/conchlock/conch/algo"
)

// This file finds the holds that a wrong wall clock hides from a question.
//
// Times are never corrected, because nothing says which clock was right. A clock that is set forward may have
// been behind since the boot. But it may also have stood still while its virtual machine was paused.

// clockWatch notices when the wall clock is set, by comparing it with a clock that nobody sets.
type clockWatch struct {
	wall   time.Time
	steady algo.Instant
	shift  time.Duration // the sum of all steps
}

// observe takes a reading of both clocks, and reports whether the wall clock was set since the last one.
func (w *clockWatch) observe(wall time.Time, steady algo.Instant) bool {
	wall = wall.Round(0) // Sub must not use Go's monotonic reading.
	passed := time.Duration(steady.Sub(w.steady))
	step := wall.Sub(w.wall) - passed

	// NTP may let the wall clock run up to a tenth too fast or too slow.
	wasSet := !w.wall.IsZero() && step.Abs() >= maxSkew+passed/10
	if wasSet {
		w.shift += step
	}
	w.wall, w.steady = wall, steady
	return wasSet
}

// CheckClock records a step of the wall clock, if there was one. The peer calls it every few seconds.
func (l *Log) CheckClock() {
	if l != nil {
		l.now()
	}
}

// now returns an entry with only At, Run and Shift, which describe the present.
func (l *Log) now() Entry {
	l.mu.Lock()
	defer l.mu.Unlock()

	// A pause of the process between the readings would look like a step.
	before, wall, after := l.cfg.Clock(), l.cfg.Now(), l.cfg.Clock()
	isPrecise := time.Duration(after.Sub(before)) < maxSkew/10
	wasSet := isPrecise && l.clock.observe(wall, after)

	e := Entry{At: wall.UTC(), Run: l.cfg.Run, Shift: l.clock.shift.Milliseconds()}
	if wasSet {
		l.queueDropped() // Its times are by the old clock.
		l.enqueue(e.as(clockSet))
	}
	return e
}

// doubt returns by how much the clock was set between an entry and the end of its run.
func (r *reader) doubt(e *Entry) time.Duration { return r.runs[e.Run].shift - e.shift() }

// earliestTime and latestTime bound the true value of a time in an entry.
func (r *reader) earliestTime(e *Entry, t time.Time) time.Time { return t.Add(min(0, r.doubt(e))) }
func (r *reader) latestTime(e *Entry, t time.Time) time.Time   { return t.Add(max(0, r.doubt(e))) }

// checkTimes reports a gap if the query misses a hold, but would select it by the clock as that was set later.
func (r *reader) checkTimes(e *Entry) {
	doubt := r.doubt(e)
	if doubt == 0 {
		return
	}

	from, to, storedTo := e.Since.Add(doubt), e.At.Add(doubt), e.At
	switch {
	case e.Event == Held:
		to, storedTo = time.Time{}, time.Time{}
	case e.beganHere():
	case r.earliestTime(e, e.Since).After(to): // Its start is by another clock, which was wrong too.
		from = time.Time{}
	default: // Its start may be by another clock, which was right.
		from = r.earliestTime(e, e.Since)
	}
	if overlaps(&r.query, e.Since, storedTo) || !overlaps(&r.query, from, to) {
		return
	}

	reason := fmt.Sprintf("its clock was set forward by %s, so its holds may be listed that much earlier", doubt.Round(time.Second))
	if doubt < 0 {
		reason = fmt.Sprintf("its clock was set back by %s, so its holds may be listed that much later", -doubt.Round(time.Second))
	}
	r.gap(r.self, from, cmp.Or(to, e.Since), reason)
}

// checkStart reports a gap if the query misses a hold whose stored start is much later than an entry about it.
// That happens if the start is by another clock, which was ahead, or if it leaves out a suspension of the machine.
func (r *reader) checkStart(e *Entry) {
	if e.Since.Sub(r.latestTime(e, e.At)) < hidingSkew {
		return
	}

	from, to := time.Time{}, e.At
	switch {
	case e.Event == Held:
		from, to = e.At, e.Since
	case e.beganHere():
		run := r.runs[e.Run]
		from = earliest(run.first, run.start())
	}
	if !overlaps(&r.query, e.Since, to) && overlaps(&r.query, from, to) {
		r.gap(r.self, from, to, "a wrong clock has dated a hold, so that hold may be listed too late")
	}
}

// findContradictions reports the runs that began before an earlier one had ended, or the reverse. One of the two
// had a wrong clock. So the gap reaches from the last run that contradicts no other to the next such run.
func (r *reader) findContradictions() {
	var ended time.Time
	for _, run := range r.order {
		run.contradicts = ended.Sub(run.start()) >= hidingSkew
		ended = latest(ended, run.end())
	}
	began := r.answer.Now
	for _, run := range slices.Backward(r.order) {
		run.contradicts = run.contradicts || run.end().Sub(began) >= hidingSkew
		began = earliest(began, run.start())
	}

	// The peer that asks checks the clock of the present run.
	var from time.Time
	inGap := false
	for _, run := range r.order {
		if run.contradicts && run != r.runs[r.run] {
			inGap = true
			continue
		}
		if inGap {
			r.gap(r.self, from, latest(from, run.start()), "its clock went back between two runs, so its holds may be listed under other times")
		}
		from, inGap = run.end(), false
	}
}
