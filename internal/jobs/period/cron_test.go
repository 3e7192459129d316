package period_test

import (
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/jobs/period"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

func zoneOf(t *testing.T, name string) *time.Location {
	t.Helper()
	zone, err := time.LoadLocation(name)
	if err != nil {
		t.Fatal(err)
	}
	return zone
}

// The expected starts follow from crontab(5) and cron(8).
func TestCronStarts(t *testing.T) {
	for _, c := range []struct{ expression, zone, after, want string }{
		{"0 3 * * 7", "UTC", "2027-01-01", "01-03 03:00Z, 01-10 03:00Z"},
		{"0 3 * * 6-7", "UTC", "2027-01-01", "01-02 03:00Z, 01-03 03:00Z, 01-09 03:00Z"},
		{" 00\t03  * FEB-jun/2 Mon ", "UTC", "2027-02-20", "02-22 03:00Z, 04-05 03:00Z"},
		{"*/90 22-2,12 * * *", "UTC", "2027-01-01", "01-01 12:00Z, 01-02 12:00Z"},
		{"@weekly", "UTC", "2027-01-01", "01-03 00:00Z"},
		// Either day field may match, unless one of them begins with a star.
		{"30 4 1,15 * 5", "UTC", "2027-02-01", "02-01 04:30Z, 02-05 04:30Z, 02-12 04:30Z, 02-15 04:30Z"},
		{"0 0 */2 * 5", "UTC", "2027-01-01", "01-15 00:00Z, 01-29 00:00Z"},
		{"0 0 1-31/2 * 5", "UTC", "2027-01-06", "01-07 00:00Z, 01-08 00:00Z"},
		{"0 0 30 2 1", "UTC", "2027-01-01", "02-01 00:00Z"},
		// The clocks skip from 02:00 to 03:00.
		{"30 2 * * *", "Europe/Berlin", "2027-03-28", "03-28 03:00+02:00, 03-29 02:30+02:00"},
		{"0,30 2,3 * * *", "Europe/Berlin", "2027-03-28", "03-28 03:00+02:00, 03-28 03:30+02:00"},
		{"30 */2 * * *", "Europe/Berlin", "2027-03-28", "03-28 04:30+02:00"},
		// They go back from 03:00 to 02:00.
		{"30 2 * * *", "Europe/Berlin", "2027-10-30", "10-30 02:30+02:00, 10-31 02:30+02:00, 11-01 02:30+01:00"},
		{"*/40 2 * * *", "Europe/Berlin", "2027-10-31", "10-31 02:40+02:00, 10-31 02:00+01:00, 10-31 02:40+01:00"},
		// Samoa skipped a whole day, which cron takes for a correction.
		{"0 12 * * *", "Pacific/Apia", "2011-12-29", "12-29 12:00-10:00, 12-31 12:00+14:00"},
		{"0 12 * * *", "Europe/Berlin", "2040-12-30", "12-30 12:00+01:00, 12-31 12:00+01:00, 01-01 12:00+01:00"},
	} {
		s, err := period.Cron(c.expression, c.zone)
		after, wrong := time.Parse(time.DateOnly, c.after)
		if err != nil || wrong != nil {
			t.Fatal(err, wrong)
		}
		var got []string
		for p := s.At(after); len(got) <= strings.Count(c.want, ","); p = p.Next() {
			got = append(got, p.End().In(zoneOf(t, c.zone)).Format("01-02 15:04Z07:00"))
			if back := p.Next().Previous(); back != p {
				t.Errorf("%s: %s comes before %s, want %s", s, back.Key(), p.Next().Key(), p.Key())
			}
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: %q, want %s", s, got, c.want)
		}
	}
}

func TestBadExpressions(t *testing.T) {
	for expression, want := range map[string]string{
		"":                                      "the schedule is empty",
		"60 3 * * *":                            `the minute "60" is invalid: values go from 0 to 59; write it like 0, 15,45 or */10`,
		"0 24 * * *":                            `the hour "24" is invalid`,
		"0 3 0 * *":                             `the day of the month "0" is invalid`,
		"0 3 L * *":                             `the day of the month "L" is invalid`,
		"0 3 ? * *":                             `the day of the month "?" is invalid`,
		"0 3 1,,2 * *":                          `the day of the month "1,,2" is invalid`,
		"0 3 * 13 *":                            "from jan to dec",
		"0 3 * * monday":                        "from sun to sat",
		"0 3 * * 1#2":                           `the day of the week "1#2" is invalid`,
		"5/10 * * * *":                          "a step needs * or a range",
		"*/0 * * * *":                           "a step must be a number from 1 up",
		"*/99999999999999999999 * * * *":        "a step must be a number",
		"0 3 * *":                               "5 fields, not 4",
		"0 0 3 * * mon":                         "5 fields, not 6",
		"0 0 12 * * SUN#1":                      "Spring or Quartz",
		"0 0 12 ? * 6L":                         "Spring or Quartz",
		"0 0 12 * * FRIL":                       "Spring or Quartz",
		"0 0 12 * * L":                          "Spring or Quartz",
		"0 0 12 * * MONDAY-FRIDAY":              "Spring or Quartz",
		"0 0 12 ? * MON#2 2027":                 "Spring or Quartz",
		"0 0 12 * * MON-FRI /usr/bin/report":    "Spring or Quartz",
		"0 3 * * * monitor":                     "a whole crontab line",
		"0 0 3 ? * * 2027":                      "5 fields, not 7",
		"0 3 * * 1-5 /usr/local/bin/report.sh":  `a whole crontab line: give only its schedule, "0 3 * * 1-5"`,
		"0 3 * * * root conch lock x -- backup": "a whole crontab line",
		"@daily report":                         `a whole crontab line: give only its schedule, "@daily"`,
		"0 17 * * * Asia/Tokyo":                 `--zone "Asia/Tokyo"`,
		"0 0 17 * * * Asia/Tokyo":               `--zone "Asia/Tokyo"`,
		"Asia/Tokyo 0 17 * * *":                 `--zone "Asia/Tokyo"`,
		"@daily TZ=Asia/Tokyo":                  `--zone "Asia/Tokyo"`,
		"0 17 * * * JST":                        "a time zone goes into --zone",
		"@reboot":                               "@reboot names no time",
		"@every 5m":                             "--every 5m",
		"@dayly":                                "use @hourly, @daily",
		"CRON_TZ=UTC 0 3 * * *":                 "give it separately",
		"0 3 30 2 *":                            `never fires: the month "2" has no day "30"`,
		"0 3 * * fri-sun":                       `never fires: the day of the week "fri-sun" is a range that runs backwards`,
		"* 2 25-31 3 */7":                       "never fires: the clocks of Europe/Berlin skip",
		strings.Repeat("1,", 200) + "1 * * * *": "longer than 256 bytes",
	} {
		if _, err := period.Cron(expression, "Europe/Berlin"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s", expression, err, want)
		}
	}
}

func FuzzCron(f *testing.F) {
	for _, expression := range []string{"0 3 * * 1-5", "*/7 2 29 2 */7", "@daily", "30 2 1,15 jan-jun/2 sun"} {
		f.Add(expression, uint32(1806195600))
	}
	f.Fuzz(func(t *testing.T, expression string, seconds uint32) {
		s, err := period.Cron(expression, "Australia/Lord_Howe")
		if err != nil {
			return
		}
		now := time.Unix(int64(seconds), 0)
		p := s.At(now)
		if p.Start().After(now) || !p.End().After(now) || p.Next().Previous() != p {
			t.Errorf("%s lies in %s, which ends at %s", now, p.Key(), p.End())
		}
	})
}

func TestFiresLocally(t *testing.T) {
	start := time.Date(2027, 1, 4, 3, 0, 1, 0, zoneOf(t, "Europe/Berlin"))
	for zone, want := range map[string]bool{"": true, "Europe/Berlin": false, "Europe/Paris": false} {
		s, err := period.Cron("0 3 * * *", zone)
		if err != nil || s.FiresLocally(start) != want || s.FiresLocally(start.Add(time.Minute)) {
			t.Errorf("%s: %t, %v", s, !want, err)
		}
	}
}

// localStarts returns when cron starts a job that runs at equal distances on the clocks of a zone,
// over three days. A job with a wildcard is not started for a skipped time, and one without is not
// started again for a repeated time.
func localStarts(first time.Time, every time.Duration, zone *time.Location, wildcard bool) (starts []time.Time) {
	for t := first; t.Before(first.Add(72 * time.Hour)); t = t.Add(10 * time.Minute) {
		if wall := wallOf(t, zone); wildcard && wall.Truncate(every).Equal(wall) {
			starts = append(starts, t.In(zone))
		}
	}
	for wall := first.Truncate(every); !wildcard && wall.Before(first.Add(72*time.Hour)); wall = wall.Add(every) {
		if t := cronStarts(wall, zone)[0]; len(starts) == 0 || t.After(starts[len(starts)-1]) {
			starts = append(starts, t.In(zone))
		}
	}
	return starts
}

func wallOf(t time.Time, zone *time.Location) time.Time {
	_, offset := t.In(zone).Zone()
	return t.Add(time.Duration(offset) * time.Second).UTC()
}

// With a zone, each start has a period of its own, and only optional periods have no start. Without
// one, no start is skipped in silence.
func TestLengthsWhenClocksChange(t *testing.T) {
	zones := []string{"Europe/London", "Europe/Berlin", "America/Chicago", "America/Havana", "Australia/Lord_Howe"}
	for _, name := range zones[:longtest.Pick(1, 5, 5)] {
		zone := zoneOf(t, name)
		_, spring := time.Date(2027, 1, 1, 0, 0, 0, 0, zone).ZoneBounds()
		_, autumn := spring.ZoneBounds()
		for _, minutes := range []int{10, 30, 40, 60, 90, 120, 180, 240, 360, 480, 720, 1440} {
			every := time.Duration(minutes) * time.Minute
			for _, change := range []time.Time{spring, autumn} {
				for _, wildcard := range []bool{false, every < 24*time.Hour} {
					checkLength(t, every, name, localStarts(change.Add(-36*time.Hour), every, zone, wildcard))
				}
			}
		}
	}
}

func checkLength(t *testing.T, every time.Duration, zone string, starts []time.Time) {
	t.Helper()
	zoned, utc := schedule(t, every.String(), zone, 0), schedule(t, every.String(), "", 0)
	for i, start := range starts[1:] {
		before, start := starts[i], start.Add(time.Second)
		p, want := zoned.At(start), zoned.At(before).Next()
		for want != p && want.Optional() {
			want = want.Next()
		}
		if parsed, ok := period.Parse(p.Key()); p != want || !ok || !parsed.Same(p) {
			t.Errorf("every %s: the start at %s is in %s, want %s", zoned, start, p.Key(), want.Key())
		}
		if utc.At(start) == utc.At(before) && !utc.Collides(start) {
			t.Errorf("every %s: the start at %s is skipped without a warning", utc, start)
		}
	}
}
