package cron

import (
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/cmdjob"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/jobs/period"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/view"
)

// setVisibleClock is setClock for a machine whose peer has the same clock, so that the voters see the offset.
func (s *site) setVisibleClock(m *machine, ahead time.Duration) {
	env.Open(s.cluster).SkewClock(m.name, ahead)
	s.locked(func() { m.visible = ahead })
	s.setClock(m, ahead)
}

func TestClockThatWasAnHourAheadStopsNothing(t *testing.T) {
	onSite(t, func(s *site) {
		s.write("a", "13 0 * * * bill", "# conch: --overlap", "* * * * * dispatch", "# conch: --everywhere", "* * * * * chore")
		s.start("a")
		s.until(0, 20)
		s.stop("a")
		s.until(2, 10)
		s.setClock(s.machines["a"], time.Hour)
		s.start("a")
		s.until(2, 30)
		s.setClock(s.machines["a"], 0)
		s.until(3, 10)
		for _, work := range []string{"bill", "dispatch", "chore"} {
			s.expect(work, "3a")
		}
	})
}

func TestStepBackRepeatsNoNightlyLine(t *testing.T) {
	onSite(t, func(s *site) {
		s.write("a", "# conch: --overlap", atOne+"dispatch", "# conch: --everywhere", atOne+"chore", atOne+"bill")
		s.start("a")
		s.until(2, 10)
		s.setClock(s.machines["a"], -12*time.Minute)
		s.until(14, 10)
		for _, work := range []string{"bill", "dispatch", "chore"} {
			s.expect(work, "1a")
		}
	})
}

func TestSmallStepBackRepeatsNothing(t *testing.T) {
	onSite(t, func(s *site) {
		s.write("a", "# conch: --overlap", "* * * * * dispatch", "# conch: --everywhere", "* * * * * chore", "* * * * * bill 1s v1")
		s.start("a")
		s.until(2, 10)
		s.write("a", "# conch: --overlap", "* * * * * dispatch", "# conch: --everywhere", "* * * * * chore", "* * * * * bill 1s v2")
		s.setClock(s.machines["a"], -3*time.Minute)
		s.until(6, 10)
		for _, work := range []string{"bill", "dispatch", "chore"} {
			s.expect(work, "1a 2a 3a")
		}
	})
}

func TestWrongClockGivesWay(t *testing.T) {
	onSite(t, func(s *site) {
		s.write("a b", atOne+"bill", "11 2 * * * later")
		s.start("a b")
		s.until(0, 20)
		s.setVisibleClock(s.machines["a"], 2*time.Hour)
		s.until(1, 10)
		s.expect("bill", "1b")
		s.expect("later", "")
		s.expectLog("not active: its clock differs from the cluster's by 2h")
	})
}

func TestWrongClockGivesWayAtEachDeployment(t *testing.T) {
	onSite(t, func(s *site) {
		s.write("a b c", "* * * * * bill")
		s.setVisibleClock(s.machines["b"], 2*time.Hour)
		s.start("a b c")
		for minute, name := range []string{"a", "c", "a"} {
			s.until(minute, 30)
			s.stop(name)
			s.until(minute, 40)
			s.start(name)
		}
		s.until(3, 10)
		s.expect("bill", "1c 2a 3c")
	})
}

func TestSoleRunnerKeepsItsWrongClock(t *testing.T) {
	onSite(t, func(s *site) {
		s.write("a b", "# conch: --overlap", "* * * * * dispatch", "* * * * * bill")
		s.setVisibleClock(s.machines["a"], 6*time.Minute)
		s.start("a")
		s.until(2, 10)
		s.expectLogged(1, "a warning : this machine is active only while no other can be")
		s.start("b") // Its clock reaches the noted minute 8 in six minutes.
		s.until(9, 10)
		s.expect("dispatch", "7a 8a 9b")
		s.expect("bill", "7a 8a 9b")
	})
}

func TestWrongClocksDoNotTakeTurns(t *testing.T) {
	onSite(t, func(s *site) {
		s.write("a b", "# conch: --overlap", "*/20 * * * * dispatch", "*/20 * * * * bill")
		s.setVisibleClock(s.machines["a"], 2*time.Hour)
		s.setVisibleClock(s.machines["b"], -2*time.Hour)
		s.start("a b")
		s.until(71, 10)
		s.expect("dispatch", "130a 150a 170a 190a")
		s.expect("bill", "130a 150a 170a 190a")
		s.expectLogged(1, "this machine is active, with")

		s.setVisibleClock(s.machines["b"], 0)
		s.until(73, 10)
		s.expectLog("b active")
	})
}

func TestJumpLogsTheRunThatItCosts(t *testing.T) {
	onSite(t, func(s *site) {
		s.write("a", "# conch: bill", "0 3 * * * bill", "# conch: --everywhere", "0 3 * * * chore")
		s.start("a")
		s.until(0, 20)
		s.setClock(s.machines["a"], 3*time.Hour)
		s.until(2, 10)
		s.expect("bill", "")
		s.expectLogged(1, "lines with --everywhere start again")
		s.expectLogged(1, "skipped shop/bill: the run 2000-01-01T03:00Z")
	})
}

func TestDeadVoterClearsNoWrongClock(t *testing.T) {
	onSite(t, func(s *site) {
		s.write("a b c", "13 0 * * * bill", "13 2 * * * later")
		s.setVisibleClock(s.machines["b"], 2*time.Hour)
		s.start("a b c")
		s.until(0, 30)
		s.setCrashed("a", true)
		env.Open(s.cluster).SkewClock("b", 0) // Of two voters, neither can put the other in the wrong.
		s.until(1, 30)
		s.stop("c")
		s.until(1, 40)
		s.start("c")
		s.until(3, 10)
		s.expect("bill", "3c")
		s.expect("later", "")
	})
}

func TestSlowClockProlongsNoPause(t *testing.T) {
	onSite(t, func(s *site) {
		s.write("a", "# conch: bill", "* * * * * bill")
		s.must(s.cluster.Peer("c").StorePause(s.t.Context(), "shop/bill", conch.Pausing{Length: 80 * time.Second}, conch.Request{By: "operator"}))
		s.setVisibleClock(s.machines["a"], -20*time.Minute)
		s.start("a")
		s.until(3, 10)
		s.expect("bill", "-18a -17a")
	})
}

func TestCorrectedClockMakesNoCheckOverdue(t *testing.T) {
	onSite(t, func(s *site) {
		s.write("a", "0 5 * * * bill")
		s.setClock(s.machines["a"], 30*time.Minute)
		s.start("a")
		s.until(29, 10)

		s.setClock(s.machines["a"], 0)
		s.until(45, 10)
		list, err := s.cluster.Peer("c").Jobs(s.t.Context(), "shop/crontab-check")
		if err != nil || len(list.Jobs) != 1 || list.Jobs[0].State.Alarming() {
			s.t.Errorf("the check of a healthy runner is %+v, %v", list.Jobs, err)
		}
	})
}

func TestCorrectedClockHidesNoProblem(t *testing.T) {
	onSite(t, func(s *site) {
		s.write("a", atOne+"bill")
		s.setClock(s.machines["a"], 3*time.Minute)
		s.start("a")
		s.until(3, 10)
		s.setClock(s.machines["a"], 0)
		s.write("a", "0 25 * * * wrong")
		s.until(4, 10)
		s.expectState("shop/crontab-check", view.JobFailed, "the file cannot be used")
		s.write("a", atOne+"bill")
		s.until(5, 10)
		s.expectState("shop/crontab-check", view.JobOK, "")
	})
}

// runAhead records the successes that a job for each minute has had up to a minute, while all clocks were ahead.
func (s *site) runAhead(job string, lastMinute int) {
	schedule, err := period.Cron("* * * * *", "")
	s.must(schedule, err)
	s.must(nil, cmdjob.Edit(s.t.Context(), s.cluster.Peer("c").Mutex(job), func(record *memo.Memo) {
		for minute := range lastMinute + 1 {
			at := s.epoch.Add(time.Duration(minute) * time.Minute)
			s.must(nil, record.Complete(memo.Run{Key: schedule.At(at).Key(), By: "app@a", At: at}, 0, at))
		}
	}))
}

func TestOnlyTheCheckRepeatsTimesOfACorrectedClock(t *testing.T) {
	onSite(t, func(s *site) {
		s.write("a", "# conch: bill", "* * * * * bill")
		s.start("a")
		s.until(0, 20)
		s.runAhead("shop/bill", 20)
		s.runAhead("shop/crontab-check", 20)

		s.until(2, 10)
		s.expectState("shop/bill", view.JobOverdue, "")
		s.expectState("shop/crontab-check", view.JobOK, "")

		s.must(s.cluster.Peer("c").Forget(s.t.Context(), "shop/bill", 0, "", conch.Request{By: "operator", Reason: "a test"}))
		s.until(3, 10)
		s.expect("bill", "3a")
		s.expectState("shop/bill", view.JobOK, "")
	})
}
