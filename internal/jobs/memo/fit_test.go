package memo_test

import (
	"encoding/json"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/jobs/period"
	"github.com/conchlock/conch/internal/text/cronname"
	"github.com/conchlock/conch/view"
)

func TestEarlyStart(t *testing.T) {
	l := newLock(t)
	daily := following(l.cron("0 3 * * *", ""))
	early := hours(3).Add(-5 * time.Second)
	if v := l.try(daily, early, 2); v.Key != "2027-01-08T03:00Z/cron" || v.Warnings != nil {
		t.Errorf("five seconds early: %+v", v)
	}
	l.expect(hours(3), "overdue false, due Fri 04:00, next Sat 03:00, missed 0")
	l.try(daily, early, 0)
	if v := l.try(daily, hours(3), 0); v.Done == "" || v.Warnings != nil {
		t.Errorf("on time: %+v", v)
	}
	if daily.Started = early.Add(-1); daily.OwnKey() != "2027-01-07T03:00Z/cron" {
		t.Errorf("an earlier start has the key %s", daily.OwnKey())
	}
	if v := l.try(following(l.every("1h", "")), early, 0); v.Key != "2027-01-08T02:00:00Z/1h" {
		t.Errorf("a period: %+v", v)
	}
}

// Each case has a successful run on web1, and then a second start.
func TestStartThatDoesNotFit(t *testing.T) {
	newYork, err := time.LoadLocation("America/New_York")
	if err != nil {
		t.Fatal(err)
	}
	const skipped, runs = "this start is skipped, because", "the job runs"
	for _, c := range []struct {
		what, expression string
		first, second    time.Time
		host             string
		outcome, advice  string
	}{
		{"the same start elsewhere", "0 3 * * *", hours(3), hours(3), "web2", "", ""},
		{"a late start elsewhere", "0 3 * * *", hours(3), hours(9), "web2", "", ""},
		{"within the grace period", "0 3 * * *", hours(3), hours(3.9), "web1", "", ""},
		{"an edited crontab", "0 3 * * *", hours(3), hours(9), "web1", skipped, "give --schedule the same times"},
		{"an edited crontab of a frequent job", "0 * * * *", hours(3), hours(3.5), "web1", skipped, "give --schedule the same times"},
		{"no zone, and done", "0 9-17 * * *", hours(17).In(newYork), hours(19).In(newYork), "web2", skipped, "set --zone"},
		{"no zone, and open", "0 9-17 * * *", hours(16).In(newYork), hours(19).In(newYork), "web2", runs, "set --zone"},
		{"a backward range, and open", "0 3 * * thu,sat,sat-sun", hours(-21), hours(27), "web2", runs, `"sat-sun" runs backwards`},
		{"a backward range, and done", "0 3 * * mon,fri-sun", hours(-93), hours(3), "web2", skipped, `"fri-sun" runs backwards`},
		{"a backward range, and the same start", "0 3 * * mon,fri-sun", hours(-93), hours(-93), "web2", "", ""},
	} {
		l := newLock(t)
		s := following(l.cron(c.expression, ""))
		l.try(s, c.first, 0)
		s.By = "root@" + c.host + " (process 8, report)"
		v := l.try(s, c.second, 0)
		text := strings.Join(v.Warnings, "\n")
		if v.Runs() != (c.outcome == runs) || (text == "") != (c.outcome == "") || !strings.HasPrefix(text, c.outcome) || !strings.Contains(text, c.advice) {
			t.Errorf("%s: %+v", c.what, v)
		}
	}
}

func TestExtraStartOfAProgramNamesNoFlags(t *testing.T) {
	l := newLock(t)
	s := following(l.cron("0 3 * * *", ""))
	s.Starter = view.StartedByProgram
	l.try(s, hours(3), 0)
	if v := l.try(s, hours(9), 0); !warns(v, "the same times") || warns(v, "--") {
		t.Errorf("warnings: %q", v.Warnings)
	}
}

func TestLineOfACrontabIsAdvisedNoFlags(t *testing.T) {
	l := newLock(t)
	other := following(l.cron("0 3 * * *", ""))
	line := other
	other.Program, line.Program = "report", cronname.Program("shop")

	l.try(other, hours(3), 0)
	if v := l.try(line, hours(3), 0); !warns(v, "another program") || warns(v, "--") {
		t.Errorf("after another program: %q", v.Warnings)
	}

	line.Started, line.At = hours(27), hours(52)
	v, err := l.BeginStart(line, l.token+1)
	if err != nil || !warns(v, "already over") || warns(v, "--") {
		t.Errorf("after its period: %q, %v", v.Warnings, err)
	}
}

func TestOtherTimeZoneDataSharesTheKey(t *testing.T) {
	l := newLock(t)
	for key, schedule := range map[string]period.Schedule{
		"2027-01-08T06:00+10:00/cron":             l.cron("0 6 * * *", "Asia/Tokyo"),
		"2027-01-08T06:00:00+10:00/6h/Asia/Tokyo": l.every("6h", "Asia/Tokyo"),
	} {
		const succeeds, fails, dies = 0, 3, -1
		for _, c := range []struct {
			first, attempts int
			runs            bool
		}{{succeeds, 1, false}, {fails, 1, false}, {dies, 1, false}, {fails, 2, true}, {dies, 2, true}} {
			l, start := newLock(t), following(schedule)
			start.Attempts = c.attempts
			l.try(start, hours(-27), succeeds) // It records the schedule.
			l.try(once(key, c.attempts), hours(-4), c.first)

			v := l.try(start, hours(-3), succeeds)
			if v.Key != key || v.Runs() != c.runs || (v.Exhausted == "" && !warns(v, "update tzdata")) {
				t.Errorf("after %s, %+v: %+v", key, c, v)
			}
			if v := l.try(start, hours(-2.9), succeeds); v.Runs() {
				t.Errorf("after %s, %+v: a third start runs", key, c)
			}
			if v := l.try(start, hours(21), succeeds); !v.Runs() || warns(v, "tzdata") {
				t.Errorf("after %s, %+v: the next day has %+v", key, c, v)
			}
		}
	}
}

func TestRunByOtherTimeZoneDataCountsForItsTime(t *testing.T) {
	l := newLock(t)
	for _, c := range []struct {
		schedule period.Schedule
		previous float64  // the hour of the last time before the keys
		keys     []string // of the runs of a machine whose clock shows one hour more, up to 06:00
	}{
		{l.cron("0 6 * * *", "Asia/Tokyo"), -27, []string{"2027-01-08T06:00+10:00/cron"}},
		{l.cron("0 5,6 * * *", "Asia/Tokyo"), -27, []string{"2027-01-08T05:00+10:00/cron", "2027-01-08T06:00+10:00/cron"}},
		{l.every("6h", "Asia/Tokyo"), -9, []string{"2027-01-08T06:00:00+10:00/6h/Asia/Tokyo"}},
	} {
		l, start := newLock(t), following(c.schedule)
		l.try(start, hours(c.previous), 0)
		for i, key := range c.keys {
			l.try(once(key, 1), hours(float64(i-len(c.keys)-3)), 0)
		}

		if v := l.try(start, hours(-3), 0); v.Runs() {
			t.Errorf("%s runs again at 06:00", c.schedule)
		}
		if j := l.job(hours(4)); j.Overdue || j.Missed != 0 {
			t.Errorf("%s after its runs: %+v", c.schedule, j)
		}
		if j := l.job(hours(48)); !j.Overdue {
			t.Errorf("%s after two days without a run: %+v", c.schedule, j)
		}
	}
}

func TestOtherZoneIsNoOtherTimeZoneData(t *testing.T) {
	l := newLock(t)
	l.try(following(l.cron("0 6 * * *", "Australia/Brisbane")), hours(-4), 0)
	if v := l.try(following(l.cron("0 6 * * *", "Asia/Tokyo")), hours(-3), 0); !v.Runs() || warns(v, "tzdata") {
		t.Errorf("after a change of the zone: %+v", v)
	}

	l = newLock(t)
	hourly, repeated := following(l.cron("0 * * * *", "Europe/Berlin")), time.Date(2027, 10, 31, 0, 0, 0, 0, time.UTC)
	l.try(hourly, repeated, 0)
	if v := l.try(hourly, repeated.Add(time.Hour), 0); !v.Runs() || v.Warnings != nil {
		t.Errorf("the hour that the clocks repeat: %+v", v)
	}
}

// In each case, cron starts a daily job by the local time of its machine. The Python package runs the
// same cases through a peer.
func TestWarningsAboutStarts(t *testing.T) {
	var cases []struct {
		What, Zone, Warns     string
		Offset, Ahead, Waited int // the machine's zone and clock, and its wait for the lock, in seconds
	}
	text, err := os.ReadFile("testdata/starts.json")
	if err := errors.Join(err, json.Unmarshal(text, &cases)); err != nil {
		t.Fatal(err)
	}
	for _, c := range cases {
		l := newLock(t)
		l.ClockAhead = time.Duration(c.Ahead) * time.Second
		now := hours(3).Add(l.ClockAhead).In(time.FixedZone("", c.Offset))
		started := now.Add(-time.Duration(c.Waited) * time.Second)
		s := following(l.cron(started.Format("4 15 * * *"), c.Zone))
		s.At, s.Started = now, started
		v, err := l.CheckStart(s, 1)
		if err != nil || !v.Runs() || len(v.Warnings) != min(1, len(c.Warns)) || c.Warns != "" && !warns(v, c.Warns) {
			t.Errorf("%s: %+v, %v", c.What, v, err)
		}
	}
}
