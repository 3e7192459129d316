package memo_test

import (
	"testing"
	"time"

	"github.com/conchlock/conch/view"
)

// A daily job becomes a weekly one, and is paused until shortly before its first new start, as the manual
// says. Whenever that is done, no alarm is raised and the new run happens once.
func TestPauseBridgesAChangeOfSchedule(t *testing.T) {
	for expression, first := range map[string]float64{"0 3 * * 1": 75, "30 3 * * 1": 75.5, "0 4 * * 1": 76, "0 1 * * 1": 73} {
		for _, changed := range []float64{3.001, 12, 26.999, 27, 27.5} {
			l := newLock(t)
			l.try(following(l.cron("0 3 * * *", "")), hours(3), 0)
			l.Pause(hours(changed), hours(first).Sub(hours(changed))-10*time.Minute, "alice", "")
			for at := hours(first); at.After(hours(changed)); at = at.Add(-10 * time.Minute) {
				if j := l.job(at); j.State.Alarming() {
					t.Fatalf("%s, changed at hour %v: %s", expression, changed, j.Explain(at))
				}
			}
			if j := l.job(hours(first + 26)); j.State != view.JobOverdue {
				t.Errorf("%s: a new line that never starts leaves the job %s", expression, j.State)
			}
			weekly := following(l.cron(expression, ""))
			if !l.try(weekly, hours(first), 0).Runs() || l.try(weekly, hours(first), 0).Runs() {
				t.Errorf("%s, changed at hour %v: the job does not run exactly once", expression, changed)
			}
			l.explain(hours(first+7*24), view.JobOK, "")
		}
	}
}

func TestNextRunEndsTheAlarmOfAnOldSchedule(t *testing.T) {
	l := newLock(t)
	l.try(following(l.cron("0 3 * * *", "")), hours(3), 0)
	if j := l.job(hours(75)); j.State != view.JobOverdue {
		t.Errorf("before the next run, the job is %s", j.State)
	}
	l.try(following(l.cron("0 3 * * 1", "")), hours(75), 0)
	l.explain(hours(200), view.JobOK, "")
}

// A job succeeds at 03:00. A start then records a new schedule, but has no success.
func TestNewScheduleCountsFromWhenItWasRecorded(t *testing.T) {
	for _, paused := range []bool{false, true} {
		l := newLock(t)
		l.try(following(l.cron("0 3 * * *", "")), hours(3), 0)
		if paused {
			l.Pause(hours(9.5), time.Hour, "alice", "")
		}
		l.try(following(l.cron("0 1 * * *", "")), hours(10), 2)
		l.expect(hours(11), "overdue false, due Sat 02:00, next Sat 01:00, missed 0")
		if runs, _ := l.History(new(l.job(hours(11))), hours(11)); runs[0].Result != view.RunSucceeded {
			t.Errorf("the history begins with %+v", runs[0])
		}
		l.expect(hours(26), "overdue true, due Sat 02:00, next Sun 01:00, missed 1 until Sat 01:00")

		l.try(following(l.cron("0 5 * * *", "")), hours(29.01), 2) // The time of a punctual start counts.
		l.expect(hours(30), "overdue true, due Sat 06:00, next Sun 05:00, missed 1 until Sat 05:00")
	}
}

// Two machines disagree about the schedule, so each start records a change. Then both stop.
func TestAlternatingSchedulesKeepTheAlarm(t *testing.T) {
	l := newLock(t)
	for h := 0.0; h < 72; h += 24 {
		l.try(following(l.cron("0 3 * * *", "")), hours(h+3.1), 0)
		l.try(following(l.cron("0 9 * * *", "")), hours(h+9.1), 0)
	}
	l.expect(hours(82), "overdue true, due Mon 10:00, next Tue 09:00, missed 1 until Mon 09:00")
}
