package cron

import (
	"testing"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/view"
)

func (s *site) pause(job string) {
	s.t.Helper()
	s.must(s.cluster.Peer("c").StorePause(s.t.Context(), job, conch.Pausing{}, conch.Request{By: "operator"}))
}

func (s *site) resume(job string) {
	s.t.Helper()
	s.must(s.cluster.Peer("c").ResumeJob(s.t.Context(), job, 0, conch.Request{By: "operator"}))
}

func TestEditKeepsAPause(t *testing.T) {
	const sync, check = "* * * * * sync", "shop/crontab-check"
	for what, purge := range map[string]string{"an idle job": "* * * * * purge 1s", "a running job": "* * * * * purge 100s"} {
		t.Run(what, func(t *testing.T) {
			onSite(t, func(s *site) {
				s.write("a b", sync, "# conch: old", purge)
				s.start("a b")
				s.until(1, 10)
				s.pause("shop/old")
				s.write("a b", sync, "# conch: new", purge, "# conch: other", "* * * * * other")
				s.until(3, 10)
				s.expectLogged(1, "a waiting shop/new: new lines wait")

				s.stop("a")
				s.until(4, 10)
				s.expect("other", "")
				s.expectState(check, view.JobFailed, "the paused job shop/old: shop/new and shop/other. If one replaces it, pause that one with --new. Then resume the old job")

				s.pause("shop/new")
				s.resume("shop/old")
				s.until(6, 10)
				s.expect("purge", "1a")
				s.expect("other", "5b 6b")
				s.expect("sync", "1a 2a 3a 4b 5b 6b")
				s.expectState("shop/old", view.JobRetired, "")
				s.expectState("shop/new", view.JobPaused, "")
				s.expectState(check, view.JobOK, "")
			})
		})
	}
}

func TestPauseOfTheOnlyNewLineEndsTheAlarm(t *testing.T) {
	onSite(t, func(s *site) {
		s.write("a", "# conch: old", "* * * * * purge")
		s.start("a")
		s.until(0, 20)
		s.pause("shop/old")
		s.write("a", "# conch: new", "* * * * * purge")
		s.until(1, 10)
		s.pause("shop/new")
		s.until(3, 10)
		s.expect("purge", "")
		s.expectLogged(1, "a retired shop/old")
		s.expectState("shop/crontab-check", view.JobOK, "")
	})
}

func TestLinesDoNotMakeUpForTheirWait(t *testing.T) {
	onSite(t, func(s *site) {
		s.write("a", "# conch: old", atOne+"purge")
		s.start("a")
		s.until(0, 20)
		s.pause("shop/old")
		s.write("a", "# conch: new", atOne+"purge")
		s.until(1, 10)
		s.resume("shop/old")
		s.until(3, 10)
		s.expect("purge", "")
		s.expectState("shop/new", view.JobOK, "")
	})
}

func TestDeletedPausedJobStopsNoLaterLine(t *testing.T) {
	onSite(t, func(s *site) {
		s.write("a", atOne+"bill", "# conch: old", atOne+"purge")
		s.start("a")
		s.until(0, 20)
		s.pause("shop/old")
		s.write("a", atOne+"bill")
		s.until(0, 30)
		s.write("a", atOne+"bill", atOne+"report")
		s.until(1, 10)
		s.expect("report", "1a")
		s.expectState("shop/crontab-check", view.JobOK, "")
	})
}

func TestPauseStopsOverlappingLine(t *testing.T) {
	onSite(t, func(s *site) {
		s.write("a b", "# conch: send --overlap", "* * * * * send", "# conch: sen --overlap", "* * * * * other")
		s.start("a b")
		s.until(1, 50)
		s.pause("shop/send")
		s.until(2, 30)
		s.stop("a")
		s.until(3, 30)
		s.resume("shop/send")
		s.until(4, 10)

		s.expect("send", "1a 4b")
		s.expect("other", "1a 2a 3b 4b")
		s.expectLogged(2, "is skipped, because the job is paused")
		s.expectState("shop/crontab-check", view.JobOK, "")
	})
}
