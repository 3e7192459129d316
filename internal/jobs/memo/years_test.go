package memo_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/robfig/cron/v3"

	"github.com/conchlock/conch/internal/testkit/longtest"
)

// crontab has lines as people write them, including those of Debian's /etc/crontab.
const crontab = `17 * * * *
25 6 * * *
47 6 * * sun
52 6 1 * *
0 3 * * 1-5
0 */6 * * *
0 */2 * * *
30 2 * * *
30 1 * * 0
0 1,2,3 * * *
*/20 0-3 * * sat,sun
0,30 9-17 * * mon-fri
23 0-23/4 * * *
30 4 1,15 * 5
59 23 28-31 * *
0 0 1 jan,apr,jul,oct *
0 12 29 2 *
@daily
@weekly
@monthly`

// expectedStarts returns when Debian's cron starts a line. Another library says which times the line
// names on a calendar without daylight saving. The rules of cron(8) then place them in the zone.
func expectedStarts(t *testing.T, line string, zone *time.Location, from, until time.Time) (starts []time.Time) {
	t.Helper()
	other, err := cron.ParseStandard("CRON_TZ=UTC " + line)
	if err != nil {
		t.Fatal(err)
	}
	fields := strings.Fields(line)
	wildcard := line[0] == '*' || len(fields) > 1 && fields[1][0] == '*'
	offset := func(t time.Time) time.Duration {
		_, seconds := t.In(zone).Zone()
		return time.Duration(seconds) * time.Second
	}
	for wall := other.Next(from); wall.Before(until); wall = other.Next(wall) {
		var shown []time.Time
		for _, near := range []time.Time{wall.Add(-day), wall.Add(day)} {
			if t := wall.Add(-offset(near)); offset(t) == offset(near) {
				shown = append(shown, t)
			}
		}
		switch {
		case wildcard:
			starts = append(starts, shown...)
		case len(shown) > 0:
			starts = append(starts, shown[0])
		default:
			_, change := wall.Add(-day).In(zone).ZoneBounds()
			starts = append(starts, change.UTC())
		}
	}
	slices.SortFunc(starts, time.Time.Compare)
	return slices.CompactFunc(starts, time.Time.Equal)
}

// Two machines start each line, for up to ten years in ten zones. Each start has exactly one run, and the
// job is overdue only if the next start does not come.
func TestTenYearsOfCron(t *testing.T) {
	zones := []string{
		"Europe/Berlin", "Australia/Lord_Howe", "Europe/London", "America/New_York", "America/Santiago",
		"America/Havana", "Africa/Cairo", "Asia/Kathmandu", "Pacific/Chatham", "Antarctica/Troll",
	}
	from := time.Date(2032, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, name := range zones[:longtest.Pick(1, 10, 10)] {
		zone, err := time.LoadLocation(name)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.SplitSeq(crontab, "\n") {
			checkStarts(newLock(t), line, zone, expectedStarts(t, line, zone, from, from.AddDate(longtest.Pick(1, 2, 10), 0, 0)))
		}
	}
}

// checkStarts compares the keys of all starts. Below the deep level, it records only the runs within
// a day of a change of the clocks, and the first ones.
func checkStarts(l *lock, line string, zone *time.Location, starts []time.Time) {
	s := l.cron(line, zone.String())
	for i, next := range starts[1:] {
		start := starts[i]
		p := s.At(start)
		if !p.Start().Equal(start) || !p.End().Equal(next) || s.At(next.Add(-time.Second)) != p {
			l.t.Fatalf("%s: the run for %s is %s, until %s; want until %s", s, start, p.Key(), p.End(), next)
		}
		_, before := start.Add(-day).In(zone).Zone()
		_, after := next.Add(day).In(zone).Zone()
		if !longtest.Deep() && before == after && i > 10 {
			l.ForgetAll()
			continue
		}
		first, second := l.run(s, start.Add(time.Second)), l.run(s, start.Add(40*time.Second))
		if first.Done != "" || second.Done == "" || first.Warnings != nil || second.Warnings != nil {
			l.t.Fatalf("%s at %s: %v, and on the second machine %v", s, start, first, second)
		}
		if j := l.Job("x", 0, next.Add(time.Hour-time.Second)); j.Overdue || j.Missed != 0 || !j.Due.Equal(next.Add(time.Hour)) {
			l.t.Fatalf("%s after %s: %+v", s, start, j)
		}
		m := l.Message() // A short list keeps the test fast.
		m.Runs = m.GetRuns()[max(0, len(m.GetRuns())-3):]
	}
}
