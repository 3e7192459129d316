package cronplan

import (
	"time"

	"github.com/conchlock/conch/internal/jobs/crontab"
	"github.com/conchlock/conch/internal/jobs/period"
)

// Unrecorded decides when the lines without a record start. It remembers the last time of each line, so a
// nightly line does not run twice when the clock is set back, and a frequent one goes on. The zero value
// is ready to use.
type Unrecorded struct {
	minute time.Time            // of the last call
	lines  map[string]lineTimes // by job
}

type lineTimes struct {
	schedule string
	latest   period.Period // at the last call
	started  string        // the key of the last start
}

// Overlapping returns the lines with --overlap that are to start in a minute. Only the claim of that minute
// keeps other machines from starting them, too.
func (u *Unrecorded) Overlapping(f *crontab.File, m Minute) []*crontab.Job {
	return u.start(f, m.before, m.At, func(j *crontab.Job) bool { return j.Overlap })
}

// Everywhere returns the lines with --everywhere that are to start on a machine that has dealt with all
// minutes up to done. It also returns done for the next call.
func (u *Unrecorded) Everywhere(f *crontab.File, done, now time.Time) (due []*crontab.Job, _ time.Time) {
	minute := now.Truncate(time.Minute)
	switch {
	case gapBetween(done, minute) != recentNote:
		return nil, minute
	case !minute.After(done):
		return nil, done
	}
	return u.start(f, done, minute, func(j *crontab.Job) bool { return j.Everywhere }), minute
}

// start returns the selected lines whose latest time is after done, and remembers those times.
func (u *Unrecorded) start(f *crontab.File, done, minute time.Time, selects func(*crontab.Job) bool) (due []*crontab.Job) {
	lines := make(map[string]lineTimes)
	for _, j := range f.Jobs {
		if !selects(j) {
			continue
		}
		old, p := u.lines[j.Name], j.Schedule.At(minute)
		line := lineTimes{j.Schedule.String(), p, old.started}

		// An update of tzdata can move a time that was still to come into the minutes that are done.
		unchanged := u.minute.Equal(done) && old.schedule == line.schedule
		movedBack := unchanged && p.Start().After(old.latest.Start()) && !p.MovedFrom(old.latest.Key())
		repeats := p.Key() == old.started || p.MovedFrom(old.started)
		if (p.Start().After(done) || movedBack) && !repeats {
			line.started = p.Key()
			due = append(due, j)
		}
		lines[j.Name] = line
	}
	u.minute, u.lines = minute, lines
	return due
}
