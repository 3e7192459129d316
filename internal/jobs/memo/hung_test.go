package memo_test

import (
	"testing"
	"time"

	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/jobs/period"
	"github.com/conchlock/conch/view"
)

// Whatever came before a run, it hangs from the moment at which the next run is overdue, and no earlier.
func TestRunHangsByItsOwnPeriod(t *testing.T) {
	at := func(hours int) time.Time { return friday().Add(time.Duration(hours) * time.Hour) }
	fail := func(l *lock, s period.Schedule) {
		l.start(s, at(4))
		l.must(l.Fail(l.token, at(4), 1, "no"))
	}
	pasts := map[string]func(*lock, period.Schedule){
		"nothing":                 func(*lock, period.Schedule) {},
		"a success":               func(l *lock, s period.Schedule) { l.run(s, at(4)) },
		"a missed period":         func(l *lock, s period.Schedule) { l.run(s, at(0)) },
		"a failure":               fail,
		"a success and a failure": func(l *lock, s period.Schedule) { l.run(s, at(0)); fail(l, s) },
	}
	runs := map[string]struct{ period, began time.Time }{
		"on time":            {at(8), at(8)},
		"a second early":     {at(8), at(8).Add(-time.Second)},
		"three periods late": {at(8), at(22)},
	}

	for past, prepare := range pasts {
		for name, run := range runs {
			for _, s := range []period.Schedule{newLock(t).every("4h", ""), newLock(t).cron("0 */4 * * *", "")} {
				l := newLock(t)
				prepare(l, s)
				l.token++
				start := memo.Start{Run: memo.Run{Key: s.At(run.period).Key(), By: "web1", At: run.began}, Schedule: &s, Started: run.period, Grace: time.Hour}
				_, err := l.BeginStart(start, l.token)
				l.must(err)

				next := s.At(run.began.Add(time.Second)).Next()
				hung := next.End()
				if s.IsCron() {
					hung = next.Start().Add(start.Grace)
				}
				for _, now := range []time.Time{run.began.Add(time.Minute), hung.Add(-time.Second), hung, hung.Add(30 * day)} {
					if j := l.job(now); j.Running == nil || (j.State == view.JobHung) == now.Before(hung) {
						t.Errorf("%s, after %s, %s: the job is %s after %s", s, past, name, j.State, now.Sub(run.began))
					}
				}
			}
		}
	}
}

// A run that has only begun must not end the alarm about the periods before it.
func TestMissedPeriodIsOverdueDuringTheNextRun(t *testing.T) {
	l := newLock(t)
	l.run(l.every("1h", ""), friday())
	l.start(l.every("1h", ""), friday().Add(2*time.Hour))
	l.expect(friday().Add(3*time.Hour), "overdue true, due Fri 02:00, next Fri 04:00, missed 1 until Fri 01:00")
}
