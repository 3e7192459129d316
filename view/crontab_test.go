package view_test

import (
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/conchlock/conch/view"
)

func TestAdviceForALine(t *testing.T) {
	const (
		failed  = "shop/a failed on web1 at 03:00 UTC (exit code 2). "
		log     = "Look for its full output on web1, in the line's own log or else in that of conch cron. "
		command = ", as that crontab's user: cd /srv && conch cron shop /etc/tab --rerun shop/a"
		rerun   = "To run it again" + command
		line    = "It is line 4 of its crontab. "
		runners = "To see the machines that run conch cron: conch why shop/crontab"
		stopped = "While the crontab has an active machine, this check runs each minute. " + runners + ". If you have removed the crontab: conch jobs forget shop/crontab-check"
	)
	now := time.Date(2027, 1, 8, 3, 0, 0, 0, time.UTC)
	overdue := func(j *view.Job) { j.Failing, j.Overdue = false, true }
	check := func(j *view.Job) { j.Name, j.Crontab = "shop/crontab-check", view.Crontab{} }
	for _, c := range []struct {
		what        string
		change      func(*view.Job)
		full, brief string // the ends of the texts
	}{
		{"failed elsewhere", func(*view.Job) {}, failed + log + rerun, failed + "To see its runs: conch jobs shop/a --runs. " + log + line + rerun},
		{"in another zone", func(j *view.Job) { j.Schedule = "0 12 * * * in Asia/Tokyo" }, "at 12:00 JST (exit code 2). " + log + rerun,
			"at 12:00 JST (exit code 2). To see its runs: conch jobs shop/a --runs. " + log + line + rerun},
		{"in an unknown zone", func(j *view.Job) { j.Schedule = "0 12 * * * in Moon/Base" }, failed + log + rerun, rerun},
		{"last attempt for its time", func(j *view.Job) { j.Attempts, j.AttemptsUsed, j.Next = 1, 1, now.Add(time.Minute) },
			failed + "Its next run is due at 03:01 UTC. " + log + rerun, rerun},
		{"overdue", overdue, runners + ". If you have removed its line: conch jobs forget shop/a. To run it now" + command,
			"it was due at 01:00 UTC, and has never succeeded. See conch jobs shop/a"},
		{"outside the prefix", func(j *view.Job) { j.Name = "a" }, "--rerun /a", "--rerun /a"},
		{"cut paths", func(j *view.Job) { j.Crontab.File, j.Crontab.Dir = ".../tab", ".../srv" }, "cd DIR && conch cron shop FILE --rerun shop/a", "FILE --rerun shop/a"},
		{"too long for a message", func(j *view.Job) { j.Crontab.Dir = strings.Repeat("/'", 150) }, "--rerun shop/a", failed + "See conch jobs shop/a"},
		{"not declared", func(j *view.Job) { j.Crontab = view.Crontab{} }, "conch cron command of its crontab", "conch cron command of its crontab"},
		{"retired", func(j *view.Job) { j.Crontab.Retired, j.ExhaustedKeys = true, 1 }, "its line left the crontab shop at 03:00 UTC.", ""},
		{"failed check", check, "(exit code 2). " + runners, "--runs. " + runners},
		{"overdue check", func(j *view.Job) { check(j); overdue(j) },
			"succeeded. " + stopped, "See conch jobs shop/crontab-check"},
		{"check that keeps failing", func(j *view.Job) { check(j); j.Overdue = true }, "(exit code 2). " + runners, "--runs. " + runners},
		{"check that has failed, and then stopped", func(j *view.Job) { check(j); j.Overdue, j.Failure.At = true, now.Add(-2*time.Hour) },
			"(exit code 2). " + stopped, "--runs. " + runners},
		{"shell job of conch lock", func(j *view.Job) { j.Crontab, j.Failure.Program = view.Crontab{}, "shell #12ab" }, "--rerun -c 'COMMAND'", "--rerun -c 'COMMAND'"},
	} {
		run := view.Run{By: "me@web1 (process 7, sh)", At: now, Program: "conch cron shop"}
		j := view.Job{
			Name: "shop/a", Cron: true, Grace: time.Hour, Due: now.Add(-time.Hour),
			Failing: true, Failure: &view.Failure{Run: run, ExitCode: 2, Error: "exit code 2"},
			Crontab: view.Crontab{Name: "shop", File: "/etc/tab", Line: 4, Dir: "/srv", Since: now, Active: "web2"},
		}
		c.change(&j)
		j.State = view.StateOf(&j)
		if got := j.Explain(now); !strings.HasSuffix(got, c.full) {
			t.Errorf("%s:\n got %s\nwant %s", c.what, got, c.full)
		}
		if got := j.Brief(now); !strings.HasSuffix(got, c.brief) || (got == "") != (c.brief == "") {
			t.Errorf("%s, in brief:\n got %s\nwant %s", c.what, got, c.brief)
		}
	}
}

func TestDescribeCrontabs(t *testing.T) {
	shop := view.Job{Crontab: view.Crontab{Name: "shop", File: "/etc/tab", Active: "web1"}}
	list := view.Jobs{Jobs: []view.Job{shop, {Name: "other"}, shop, {Crontab: view.Crontab{Name: "old", Retired: true}}}}
	if got := list.DescribeCrontabs(); len(got) != 1 || got[0] != "The crontab shop (/etc/tab) is active on web1." {
		t.Errorf("got %q", got)
	}
}
