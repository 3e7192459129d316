package cron

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/view"
)

func TestCheckReportsProblems(t *testing.T) {
	for reason, edit := range map[string][]string{
		"the file cannot be used":                           {"a", "0 25 * * * wrong"},
		"app@b cannot use its file":                         {"b", "0 25 * * * wrong"},
		"shop/x: no such directory":                         {"a b", atOne + "bill", "# conch: x", atOne + "unstartable"},
		"shop/y: the work has failed":                       {"a b", atOne + "bill", "# conch: y --overlap", atOne + "dispatch 1s fail"},
		"comment in line 2 has no effect":                   {"a b", atOne + "bill", "# conch: z", "", atOne + "purge"},
		"line 3, with conch alerts, keeps failing at app@a": {"a b", atOne + "bill", "# conch: --everywhere", atOne + "/missing/conch alerts"},
	} {
		t.Run(reason, func(t *testing.T) {
			onSite(t, func(s *site) {
				s.write("a b", atOne+"bill")
				s.start("a b")
				s.write(edit[0], edit[1:]...)
				s.until(2, 10)
				s.expect("bill", "1a")
				s.expectState("shop/crontab-check", view.JobFailed, reason)
				s.write("a b", atOne+"bill")
				s.until(3, 10)
				s.expectState("shop/crontab-check", view.JobOK, "")
			})
		})
	}
}

func TestOnlyRepeatedFailuresOfAlertsFailTheCheck(t *testing.T) {
	onSite(t, func(s *site) {
		s.write("a", "# conch: --everywhere", "* * * * * chore 1s fail", "# conch: --everywhere", "* * * * * ping 1s fail; conch alerts")
		s.start("a")
		s.until(3, 10)
		s.expectState("shop/crontab-check", view.JobOK, "")
		s.until(4, 10)
		s.expectState("shop/crontab-check", view.JobFailed, "line 4, with conch alerts")

		s.write("a", "# conch: --everywhere", "* * * * * chore 1s fail")
		s.until(5, 10)
		s.expectState("shop/crontab-check", view.JobOK, "")
	})
}

func TestCheckRecordsAllProblems(t *testing.T) {
	onSite(t, func(s *site) {
		s.write("a", "# conch: y --overlap", "* * * * * dispatch 1s fail")
		s.start("a")
		s.until(2, 10)
		s.write("a", "0 25 * * * wrong")
		s.until(3, 10)
		s.expectState("shop/crontab-check", view.JobFailed, "conch cron --check shop FILE. Also: shop/y fails")

		h, err := s.cluster.Peer("c").History(s.t.Context(), "shop/crontab-check")
		s.must(nil, err)
		if !slices.ContainsFunc(h.Runs, func(e view.Entry) bool { return strings.Contains(e.Output, "shop/y: the work has failed") }) {
			s.t.Errorf("no run has the cause of the older problem: %+v", h.Runs)
		}
	})
}

func TestBackgroundProcessesRaiseAnAlarm(t *testing.T) {
	const check = "shop/crontab-check"
	onSite(t, func(s *site) {
		s.write("a b", "# conch: dog", "* * * * * watchdog 12m background", "# conch: slow", "* * * * * slow 12m")
		s.start("a b")
		s.until(3, 10)
		s.expectState(check, view.JobOK, "")
		s.until(4, 10)
		s.expectState(check, view.JobFailed, "shop/dog waits for its background processes. For a service, give the line --command-only, and end them once")

		s.must(s.cluster.Peer("c").StorePause(s.t.Context(), "shop/dog", conch.Pausing{Length: 2 * time.Minute}, conch.Request{By: "operator"}))
		s.until(5, 10)
		s.expectState(check, view.JobOK, "")

		s.until(7, 10)
		s.must(s.cluster.Peer("c").AskHolder(s.t.Context(), "shop/crontab", conch.Request{By: "operator", Reason: "a test"}))
		s.until(8, 10)
		s.expectState(check, view.JobFailed, "a job waits for its background processes at app@a")
		s.expectLogged(1, "a warning shop/dog: the job waits for its background processes")

		s.until(14, 30)
		s.expectState(check, view.JobOK, "")
	})
}

func TestIdleRunnerWritesTwiceAMinute(t *testing.T) {
	for what, edit := range map[string]string{"a check that passes": atOne + "bill", "a check that fails": "0 25 * * * wrong"} {
		t.Run(what, func(t *testing.T) {
			onSite(t, func(s *site) {
				s.write("a b", atOne+"bill")
				s.start("a b")
				s.write("a b", edit)
				s.until(2, 30)
				before := env.Open(s.cluster).MemoWrites("a")
				s.until(5, 30)
				if got := env.Open(s.cluster).MemoWrites("a") - before; got != 6 {
					s.t.Errorf("in three minutes, a voter writes %d times", got)
				}
			})
		})
	}
}
