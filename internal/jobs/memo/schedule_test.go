package memo_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/jobs/period"
	"github.com/conchlock/conch/view"
)

// friday is a Friday at midnight.
func friday() time.Time { return time.Date(2027, 1, 8, 0, 0, 0, 0, time.UTC) }

func (l *lock) cron(expression, zone string) period.Schedule {
	s, err := period.Cron(expression, zone)
	l.must(err)
	return s
}

func (l *lock) every(length, zone string) period.Schedule {
	s, err := period.New(length, zone, 0)
	l.must(err)
	return s
}

// start begins the run for a start at the given time, unless it is done.
func (l *lock) start(s period.Schedule, at time.Time) (string, memo.Verdict) {
	l.token++
	run := memo.Run{Key: s.At(at).Key(), By: "web1", At: at}
	v, err := l.BeginStart(memo.Start{Run: run, Schedule: &s, Started: at, Grace: time.Hour}, l.token)
	l.must(err)
	return run.Key, v
}

// run is like start, and lets the run succeed.
func (l *lock) run(s period.Schedule, at time.Time) memo.Verdict {
	key, v := l.start(s, at)
	if v.Done == "" {
		l.must(l.Complete(memo.Run{Key: key}, l.token, l.ClusterTime(at)))
	}
	return v
}

func (l *lock) job(at time.Time) view.Job {
	encoded, err := l.Encode()
	l.must(err)
	s, err := memo.Summarize(encoded)
	l.must(err)
	return s.Job("x", l.token, at)
}

func (l *lock) expect(at time.Time, want string) {
	l.t.Helper()
	const layout = "Mon 15:04"
	j := l.job(at)
	got := fmt.Sprintf("overdue %t, due %s, next %s, missed %d", j.Overdue, j.Due.Format(layout), j.Next.Format(layout), j.Missed)
	if j.Missed > 0 {
		got += " until " + j.LastMissed.Format(layout)
	}
	if got != want {
		l.t.Errorf("on %s:\n got %s\nwant %s", at.Format(layout), got, want)
	}
}

func TestOverdueAndMissed(t *testing.T) {
	l := newLock(t)
	weekdays := l.cron("0 3 * * 1-5", "")
	at := func(days, hours int) time.Time { return friday().Add(time.Duration(24*days+hours) * time.Hour) }
	l.run(weekdays, at(0, 3))
	l.expect(at(2, 12), "overdue false, due Mon 04:00, next Mon 03:00, missed 0")
	l.expect(at(3, 4).Add(-time.Second), "overdue false, due Mon 04:00, next Tue 03:00, missed 0")
	l.expect(at(3, 4), "overdue true, due Mon 04:00, next Tue 03:00, missed 1 until Mon 03:00")
	l.start(weekdays, at(3, 5))
	l.expect(at(3, 6), "overdue false, due Tue 04:00, next Tue 03:00, missed 0")
	l.expect(at(4, 6), "overdue true, due Tue 04:00, next Wed 03:00, missed 1 until Tue 03:00") // It hangs.
	l.must(l.Fail(l.token, at(4, 7), 124, "too long"))
	l.expect(at(4, 7), "overdue true, due Mon 04:00, next Wed 03:00, missed 2 until Tue 03:00")
	l.run(weekdays, at(5, 3))
	l.expect(at(5, 3), "overdue false, due Thu 04:00, next Thu 03:00, missed 2 until Tue 03:00")
	l.run(weekdays, at(4, 3)) // A machine has waited since Tuesday.
	l.do("by hand")
	l.expect(at(5, 3), "overdue false, due Thu 04:00, next Thu 03:00, missed 1 until Mon 03:00")
	if j := l.job(at(9999, 0)); j.Missed != view.MaxMissed {
		t.Errorf("after 27 years, %d runs are missed", j.Missed)
	}
	if l.ForgetAll(); l.size() != 0 {
		t.Errorf("%d bytes are left when all is forgotten", l.size())
	}
}

func TestMissedPeriodStaysVisible(t *testing.T) {
	l := newLock(t)
	for _, after := range []time.Duration{0, time.Hour, 3 * time.Hour} {
		l.run(l.every("1h", ""), friday().Add(after))
	}
	l.expect(friday().Add(4*time.Hour), "overdue false, due Fri 05:00, next Fri 05:00, missed 1 until Fri 02:00")
}

func TestFirstRunFails(t *testing.T) {
	l := newLock(t)
	for days := range 2 {
		l.start(l.cron("@daily", ""), friday().AddDate(0, 0, days))
		l.must(l.Fail(l.token, friday().AddDate(0, 0, days), 1, "no"))
	}
	l.expect(friday().Add(day), "overdue true, due Fri 01:00, next Sun 00:00, missed 1 until Fri 00:00")
}

func TestChangedSchedule(t *testing.T) {
	l := newLock(t)
	l.run(l.every("day", ""), friday())
	if v := l.run(l.cron("0 0 * * 5", ""), friday()); v.Done != "" || !warns(v, "from every day in UTC to a cron expression") {
		t.Errorf("after --every: %v", v)
	}
	l.run(l.cron("0 0 * * 5", ""), friday().Add(7*day))
	if v := l.run(l.cron("@daily", ""), friday().Add(7*day)); v.Done == "" || !warns(v, `from "0 0 * * 5 in UTC" to "@daily in UTC"`) {
		t.Errorf("the same time, by another expression: %v", v)
	}
	l.expect(friday().Add(7*day), "overdue false, due Sat 01:00, next Sat 00:00, missed 0")
	if v := l.run(l.cron("0 0 * * *", "Etc/UTC"), friday().Add(9*day)); v.Done != "" || v.Warnings != nil {
		t.Errorf("another spelling: %v", v)
	}
	l.expect(friday().Add(9*day), "overdue false, due Mon 01:00, next Mon 00:00, missed 1 until Sat 00:00")
}

func TestTwoNamesOfAZone(t *testing.T) {
	for _, c := range [][3]string{{"day", "UTC", "Etc/UTC"}, {"day", "Asia/Kolkata", "Asia/Calcutta"}, {"24h", "", "UTC"}, {"24h", "US/Central", "America/Chicago"}} {
		l := newLock(t)
		for i := range 4 {
			now := friday().Add(time.Duration(i) * day)
			first, second := l.every(c[0], c[1+i%2]), l.every(c[0], c[2-i%2])
			if a, b := l.run(first, now), l.run(second, now); a.Done != "" || b.Done == "" || a.Warnings != nil || b.Warnings != nil {
				t.Errorf("%v on day %d: %v, then %v", c, i, a, b)
			}
			if j := l.job(now); j.Overdue || j.Missed != 0 {
				t.Errorf("%v on day %d: %+v", c, i, j)
			}
			if i == 3 && (!l.Forget(second.At(now).Key()) || l.run(second, now).Done != "") {
				t.Errorf("%v: a forgotten run is still done", c)
			}
		}
	}
	l := newLock(t)
	if l.run(l.every("day", "UTC"), friday()); l.run(l.every("day", "Europe/Berlin"), friday()).Done != "" {
		t.Error("the day of another zone is done")
	}
}

func TestWrongClock(t *testing.T) {
	const year = 364 * day
	for _, measured := range []time.Duration{0, year} { // A peer of an earlier version measures nothing.
		for _, cron := range []bool{false, true} {
			l := newLock(t)
			s := l.every("day", "")
			if cron {
				s = l.cron("@daily", "")
			}
			l.ClockAhead = measured
			if v := l.run(s, friday().Add(year)); warns(v, "clock is 8736h0m0s ahead") != (measured != 0) {
				t.Errorf("%s, the machine that is ahead: %v", s, v)
			}
			l.ClockAhead = 0
			if j := l.job(friday().Add(2 * day)); !j.Overdue || (j.Warning != "") != (measured == 0) {
				t.Errorf("%s, after only that run: %+v", s, j)
			}
			if v := l.run(s, friday().Add(day)); v.Done != "" || warns(v, "the clock of web1") != (measured == 0) {
				t.Errorf("%s, the next machine: %v", s, v)
			}
			if now, late := l.job(friday().Add(day)), l.job(friday().Add(3*day)); now.Overdue || now.Missed != 0 || !late.Overdue {
				t.Errorf("%s, with the right clock: %+v, and later %+v", s, now, late)
			}
			if v := l.run(s, friday().Add(year)); v.Done == "" || warns(v, "too early") != (measured != 0) {
				t.Errorf("%s, a year later: %v", s, v)
			}
		}
	}
}

func TestSkippedStartIsReported(t *testing.T) {
	chicago, err := time.LoadLocation("America/Chicago")
	if err != nil {
		t.Fatal(err)
	}
	midnight, six := time.Date(2027, 3, 14, 0, 0, 1, 0, chicago), time.Date(2027, 3, 14, 6, 0, 1, 0, chicago)
	for zone, skipped := range map[string]bool{"": true, "America/Chicago": false} {
		l := newLock(t)
		l.run(l.every("6h", zone), midnight)
		if v := l.run(l.every("6h", zone), six); (v.Done != "") != skipped || warns(v, "a change of the clocks") != skipped {
			t.Errorf("in zone %q: %v", zone, v)
		}
	}
}

// In spring, cron moves a daily start at 02:00 into the next period, which costs a day. Hourly starts lose nothing.
func TestChangeOfClocksIsReportedIfItCostsADay(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	for step, want := range map[int]int{1: 0, 24: 1} {
		l, warnings := newLock(t), 0
		s, err := period.New("day", berlin.String(), 3*time.Hour)
		l.must(err)
		for hour := 2; hour < 5*24; hour += step {
			warnings += len(l.run(s, time.Date(2027, 3, 26, hour, 0, 1, 0, berlin)).Warnings)
		}
		if warnings != want {
			t.Errorf("a start every %d hours gets %d warnings, want %d", step, warnings, want)
		}
	}
}

func TestBacklogOfScheduledTimes(t *testing.T) {
	l := newLock(t)
	s := l.cron("* * * * *", "")
	for round := range 2 {
		for i := range memo.MaxRuns + 10 {
			if v := l.run(s, friday().Add(time.Duration(i)*time.Minute)); (v.Done != "") != (round == 1) {
				t.Fatalf("minute %d in round %d: %v", i, round, v)
			}
		}
	}
}

// An earlier release forgets the runs of a job, but keeps its schedule as an unknown field.
func TestScheduleEndsWithItsRuns(t *testing.T) {
	l := newLock(t)
	l.run(l.cron("@daily", ""), friday())
	l.Message().Runs = nil
	l.do("invoice 1")
	if j := l.job(friday().Add(9 * day)); j.Schedule != "" || j.Overdue {
		t.Errorf("%+v", j)
	}
}

func TestTimesBeforeTheFirstSuccessAreMissed(t *testing.T) {
	l := newLock(t)
	nightly := l.cron("0 3 * * *", "")
	at := func(days int) time.Time { return friday().Add(time.Duration(24*days+3) * time.Hour) }
	l.start(nightly, at(0))
	l.must(l.Fail(l.token, at(0), 1, "no paper"))
	l.run(nightly, at(2))
	l.expect(at(2), "overdue false, due Mon 04:00, next Mon 03:00, missed 2 until Sat 03:00")

	// The failure stays listed, but the successes that have followed it do not.
	for day := 3; day <= 2+memo.MaxRuns; day++ {
		l.run(nightly, at(day))
	}
	if j := l.job(at(2 + memo.MaxRuns)); j.Missed != 0 || j.Failure == nil {
		t.Errorf("the job has missed %d times, and has the failure %+v", j.Missed, j.Failure)
	}
}
