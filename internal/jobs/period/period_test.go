package period_test

import (
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/jobs/period"
)

func schedule(t *testing.T, every, zone string, at time.Duration) period.Schedule {
	t.Helper()
	s, err := period.New(every, zone, at)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestKeys(t *testing.T) {
	now := time.Date(2026, 3, 29, 0, 30, 0, 0, time.UTC) // a Sunday, on which Europe's clocks change
	for _, c := range []struct {
		every, zone    string
		at             time.Duration
		key, end, text string
	}{
		{"day", "", 0, "2026-03-29T00:00/day/UTC", "2026-03-30T00:00:00Z", "day in UTC"},
		{"day", "Europe/Berlin", 0, "2026-03-29T00:00/day/Europe/Berlin", "2026-03-29T22:00:00Z", "day in Europe/Berlin"},
		{"day", "Europe/Berlin", 12 * time.Hour, "2026-03-28T12:00/day/Europe/Berlin", "2026-03-29T10:00:00Z", "day at 12:00 in Europe/Berlin"},
		{"week", "America/New_York", 0, "2026-03-23T00:00/week/America/New_York", "2026-03-30T04:00:00Z", "week in America/New_York"},
		{"month", "Asia/Kathmandu", 0, "2026-03-01T00:00/month/Asia/Kathmandu", "2026-03-31T18:15:00Z", "month in Asia/Kathmandu"},
		{"7d", "", 27 * time.Hour, "2026-03-24T03:00:00Z/168h", "2026-03-31T03:00:00Z", "168h at 27h"},
		{"6h", "Europe/Berlin", 0, "2026-03-29T00:00:00+01:00/6h/Europe/Berlin", "2026-03-29T04:00:00Z", "6h in Europe/Berlin"},
		{"2h", "Europe/Berlin", 30 * time.Minute, "2026-03-29T00:30:00+01:00/2h+30m/Europe/Berlin", "2026-03-29T01:00:00Z", "2h at 00:30 in Europe/Berlin"},
		{"1500ms", "", 0, "2026-03-29T00:30:00Z/1.5s", "2026-03-29T00:30:01Z", "1.5s"},
	} {
		key := schedule(t, c.every, c.zone, c.at).At(now).Key()
		p, ok := period.Parse(key)
		if !ok || key != c.key || p.End().Format(time.RFC3339) != c.end || p.Schedule.String() != c.text {
			t.Errorf("%s (%t) of %s ends at %s; want %v", key, ok, p.Schedule, p.End(), c)
		}
	}
}

func TestBadSchedules(t *testing.T) {
	for _, c := range [][3]string{
		{"daily", "", "write day, week, month"},
		{"24h", "Berlin", "not known"},
		{"day", "Local", "may differ"},
		{"day", "Berlin", "not known"},
		{"day", "posix/Europe/Berlin", "not known"},
		{"day", "Europe//Berlin", "not known"},
		{"day", "+02:00", "not known"},
	} {
		if _, err := period.New(c[0], c[1], 0); err == nil || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("%q: %v", c, err)
		}
	}
	for _, at := range []time.Duration{-time.Hour, 24 * time.Hour, time.Second} {
		if _, err := period.New("day", "", at); err == nil {
			t.Errorf("a day begins at %s", at)
		}
	}
}

// Midnight in London is in the same UTC day and month twice each spring.
func TestCollides(t *testing.T) {
	london, err := time.LoadLocation("Europe/London")
	if err != nil {
		t.Fatal(err)
	}
	for c, want := range map[[2]string]string{
		{"24h", ""}: "03-29 ", {"day", ""}: "03-29 ", {"7d", ""}: "03-29 ", {"month", ""}: "04-01 ", {"1h", ""}: "",
		{"day", "Europe/London"}: "", {"month", "Europe/London"}: "",
	} {
		var got strings.Builder
		s := schedule(t, c[0], c[1], 0)
		for day := range 365 {
			if start := time.Date(2027, 1, 1+day, 0, 0, 0, 0, london); s.Collides(start) {
				got.WriteString(start.Format("01-02 "))
			}
		}
		if got.String() != want {
			t.Errorf("every %s: %q, want %q", s, got.String(), want)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, key := range []string{"2026-12", "a/b", "2026-12-18T03:00:00Z/24h", "2026-12-18T03:00:00Z/0s", "2026-12-18T03:00/day/", "2026-12-01T03:00/month/UTC", "2026-12-18T03:00/week/UTC",
		"2026-12-18T03:00+01:00/cron", "2026-12-18T06:30:00+01:00/6h+30m/Europe/Berlin"} {
		f.Add(key)
	}
	f.Fuzz(func(t *testing.T, key string) {
		if p, ok := period.Parse(key); ok && (p.Key() != key || p.End().Before(p.Start())) {
			t.Errorf("%q is read as %q, from %s to %s", key, p.Key(), p.Start(), p.End())
		}
	})
}

// cronStarts returns when cron starts a job for a time of day on a date: twice if the clocks show
// it twice, and at the end of the gap if they skip it.
func cronStarts(wall time.Time, zone *time.Location) (starts []time.Time) {
	shows := func(t time.Time) time.Time {
		_, offset := t.In(zone).Zone()
		return t.Add(time.Duration(offset) * time.Second)
	}
	before, after := wall.Add(-24*time.Hour), wall.Add(24*time.Hour)
	for _, near := range []time.Time{before, after} {
		if t := wall.Add(-shows(near).Sub(near)); shows(t).Equal(wall) {
			starts = append(starts, t)
		}
	}
	if starts == nil {
		_, change := before.In(zone).ZoneBounds()
		starts = append(starts, change)
	}
	return starts
}

// Over ten years, each date of a crontab has a period of its own, and no period is left out.
func TestTenYearsInTenZones(t *testing.T) {
	zones := []string{
		"Europe/London", "Europe/Berlin", "America/New_York", "America/Santiago", "America/Havana",
		"Africa/Cairo", "Asia/Kathmandu", "Australia/Lord_Howe", "Pacific/Chatham", "Pacific/Kiritimati",
	}
	for _, name := range zones {
		zone, err := time.LoadLocation(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, clock := range []time.Duration{0, 30 * time.Minute, 90 * time.Minute, 150 * time.Minute, 12 * time.Hour, 1439 * time.Minute} {
			for _, at := range []time.Duration{0, clock} {
				for _, unit := range []string{period.Day, period.Week, period.Month} {
					checkCrontab(t, schedule(t, unit, name, at), unit, zone, clock)
				}
			}
		}
	}
}

func checkCrontab(t *testing.T, s period.Schedule, unit string, zone *time.Location, clock time.Duration) {
	t.Helper()
	var want period.Period
	first := time.Date(2027, 2, 1, 0, 0, 0, 0, time.UTC) // a Monday
	for date := first; date.Before(first.AddDate(10, 0, 0)); date = date.AddDate(0, 0, 1) {
		if unit == period.Week && date.Weekday() != time.Monday || unit == period.Month && date.Day() != 1 {
			continue
		}
		starts := cronStarts(date.Add(clock), zone)
		if date.Equal(first) {
			want = s.At(starts[0])
		}
		for _, start := range starts {
			if got := s.At(start); got != want {
				t.Fatalf("every %s: the start at %s is in %s, want %s", s, start.In(zone), got.Key(), want.Key())
			}
		}
		want = want.Next()
	}
}
