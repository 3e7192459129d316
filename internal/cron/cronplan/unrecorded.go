package cronplan

import (
	"slices"
	"time"

	"github.com/conchlock/conch/internal/cron/crontab"
	"github.com/conchlock/conch/internal/jobs/period"
)

// Unrecorded decides when the lines without a record start. It remembers the last time of each line, so a
// nightly line does not run twice when the clock is set back, and a frequent one goes on. The zero value
// is ready to use.
type Unrecorded struct {
	minute time.Time            // of the last call
	lines  map[string]lineTimes // by job
}

// maxZoneShift is how far an update of tzdata can move a time, as far as lines without a record allow for.
const maxZoneShift = 3 * time.Hour

// lineTimes is what a runner remembers of a line, until its schedule is edited.
type lineTimes struct {
	schedule string
	latest   period.Period // at the last call
	starts   []pastStart   // the last one, and those within maxZoneShift before it
}

type pastStart struct {
	key string
	at  time.Time
}

// repeats reports whether a time is that of the last start, or has had a start by other time zone data.
func (l lineTimes) repeats(p period.Period) bool {
	if len(l.starts) == 0 {
		return false
	}
	last := l.starts[len(l.starts)-1].key
	return p.Key() == last || slices.ContainsFunc(l.starts, func(s pastStart) bool { return p.MovedFrom(s.key) })
}

func (l *lineTimes) addStart(p period.Period) {
	l.starts = slices.DeleteFunc(l.starts, func(s pastStart) bool { return p.Start().Sub(s.at).Abs() > maxZoneShift })
	l.starts = append(l.starts, pastStart{p.Key(), p.Start()})
}

// Overlapping returns the lines with --overlap that are to start in a minute. Only the claim of that minute
// keeps other machines from starting them, too.
func (u *Unrecorded) Overlapping(f *crontab.File, m Minute) []*crontab.Job {
	return u.start(f, m.before, m.At, func(j *crontab.Job) bool { return j.Overlap })
}

// Everywhere returns the lines with --everywhere that are to start on a machine that has dealt with all
// minutes up to done. It also returns done for the next call, and a warning if runs may be lost.
func (u *Unrecorded) Everywhere(f *crontab.File, done, now time.Time) (due []*crontab.Job, _ time.Time, warning string) {
	minute, selects := now.Truncate(time.Minute), func(j *crontab.Job) bool { return j.Everywhere }
	switch {
	case gapBetween(done, minute) != recentNote:
		if slices.ContainsFunc(f.Jobs, selects) {
			warning = "this machine's clock has jumped from " + done.UTC().Format(time.RFC3339) + ", so lines with --everywhere start again at their next times"
		}
		return nil, minute, warning
	case !minute.After(done):
		return nil, done, ""
	}
	return u.start(f, done, minute, selects), minute, ""
}

// start returns the selected lines whose latest time is after done, and remembers those times.
func (u *Unrecorded) start(f *crontab.File, done, minute time.Time, selects func(*crontab.Job) bool) (due []*crontab.Job) {
	lines := make(map[string]lineTimes)
	for _, j := range f.Jobs {
		if !selects(j) {
			continue
		}
		line, p := u.lines[j.Name], j.Schedule.At(minute)
		if line.schedule != j.Schedule.String() {
			line = lineTimes{schedule: j.Schedule.String(), latest: p}
		}

		// An update of tzdata can move a time that was still to come into the minutes that are done.
		movedBack := u.minute.Equal(done) && p.Start().After(line.latest.Start()) && !p.MovedFrom(line.latest.Key())
		if (p.Start().After(done) || movedBack) && !line.repeats(p) {
			line.addStart(p)
			due = append(due, j)
		}
		line.latest = p
		lines[j.Name] = line
	}
	u.minute, u.lines = minute, lines
	return due
}
