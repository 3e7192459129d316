package view_test

import (
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/view"
)

func TestHeadline(t *testing.T) {
	const waits = "is probably dead: its run on web2 has been silent for 1m. The run counts as failed at 03:09 CET, when its lease ends. " +
		"It is not repeated (--attempts 1)"
	now := time.Date(2027, 1, 8, 2, 5, 0, 0, time.UTC)
	run := view.Run{By: "me@web2 (process 7, sh)", At: now.Add(-5 * time.Minute), Took: time.Second}
	failure := func(code int, text string) *view.Failure { return &view.Failure{Run: run, ExitCode: code, Error: text} }
	exit1 := failure(1, "the command has ended with exit code 1")
	lease := &view.Reservation{Token: 7, Renewed: now.Add(-time.Minute), Until: now.Add(4 * time.Minute)}

	for _, c := range []struct {
		job  view.Job
		want string
	}{
		{view.Job{Success: &run}, ""},
		{view.Job{Running: &run}, ""},
		{view.Job{Failing: true, Failure: exit1}, "x failed on web2 at 03:00 CET: exit code 1"},
		{view.Job{Failing: true, Failure: failure(3, `the command said "FATAL: no such table"`)}, `x failed on web2 at 03:00 CET: "FATAL: no such table"`},
		{view.Job{Failing: true, Failure: exit1, Running: &run}, "x failed on web2 at 03:00 CET: exit code 1; it is running again on web2"},
		{view.Job{Failing: true, Failure: exit1, Unknown: &run, Token: 7, Reservation: lease}, "x failed on web2 at 03:00 CET: exit code 1; it " + waits},
		{view.Job{ExhaustedKeys: 1, ExhaustedKey: "k"}, `x has failed for the key "k", which has no attempts left`},
		{view.Job{Overdue: true, Due: now}, "x is overdue: it was due at 03:05 CET, and has never succeeded"},
		{view.Job{Overdue: true, Due: now, Warning: "w"}, "x is overdue: it has runs that are dated in the future, so a clock is or was wrong"},
		{view.Job{Overdue: true, Due: now, Running: &run}, "x hangs: it has been running on web2 for 1s"},
		{view.Job{Unknown: &run, Token: 7, Reservation: lease}, "x " + waits},
		{view.Job{Unknown: &run}, "x has a run on web2 that gives no sign of life"},
		{view.Job{Pause: &view.Pause{By: "alice", Since: now}}, "x is paused by alice since 03:05 CET"},
	} {
		j := c.job
		j.Name, j.Schedule, j.Crontab.Name, j.State = "x", "0 3 * * * in Europe/Berlin", "shop", view.StateOf(&j)
		j.Attempts, j.AttemptsUsed = 1, 1
		if got := j.Headline(now); got != c.want {
			t.Errorf("\n got %s\nwant %s", got, c.want)
		}
	}
}

// No run begins while the lease of a dead run lasts, and only --now shortens that lease.
func TestJobThatWaitsForADeadRun(t *testing.T) {
	now := time.Date(2027, 1, 8, 3, 1, 0, 0, time.UTC)
	lease := &view.Reservation{Token: 7, Renewed: now.Add(-time.Minute), Until: now.Add(4 * time.Minute)}
	run := &view.Run{By: "me@web3 (process 7, sh)", At: lease.Renewed, Starter: view.StartedByCommand}
	j := view.Job{Name: "x", State: view.JobUnknown, Unknown: run, Token: 7, Reservation: lease}

	soon, tomorrow := now.Add(47*time.Second), now.Add(24*time.Hour)
	for next, want := range map[time.Time]time.Time{soon: lease.Until, tomorrow: tomorrow, {}: {}} {
		j.Next = next
		if got := j.NextRun(); !got.Equal(want) {
			t.Errorf("with Next at %s, the next run is at %s, want %s", next, got, want)
		}
	}

	const want = "The run counts as failed at 03:05 UTC, when its lease ends. It is repeated only if the job is started again. " +
		"To free the lock now, check the run on web3. " +
		"Only if its work has stopped: conch unlock x --force --token 7 --reason 'its work has stopped' --now. " +
		"To run it again, with the flags that it usually has: conch lock x --rerun -- COMMAND"
	if got := j.Explain(now); !strings.HasSuffix(got, want) {
		t.Errorf("\n got %s\nwant %s", got, want)
	}
}

func TestDeadRunOfALineGetsARerunUnlessItIsRepeated(t *testing.T) {
	now := time.Date(2027, 1, 8, 3, 1, 0, 0, time.UTC)
	lease := &view.Reservation{Token: 7, Renewed: now.Add(-time.Minute), Until: now.Add(4 * time.Minute)}
	for _, c := range []struct {
		used, attempts int
		following      time.Duration
		want           string
		rerun          bool
	}{
		{1, 1, 24 * time.Hour, "It is not repeated (--attempts 1)", true},
		{3, 3, 24 * time.Hour, "It is not repeated (--attempts 3)", true},
		{1, 3, 24 * time.Hour, "It is then repeated (attempt 2 of 3)", false},
		{1, 3, 4 * time.Minute, "It is not repeated, because a later scheduled time", true},
		{1, 3, -time.Hour, "It is not repeated, because a later scheduled time", true},
		{0, 3, 24 * time.Hour, "It might not be repeated", true},
	} {
		j := view.Job{
			Name: "shop/x", State: view.JobUnknown, Unknown: &view.Run{By: "web1", At: lease.Renewed}, Token: 7, Reservation: lease,
			Cron: true, Grace: time.Hour, Due: now.Add(c.following + time.Hour), Attempts: c.attempts, AttemptsUsed: c.used,
			Crontab: view.Crontab{Name: "shop", File: "tab", Dir: "/srv"},
		}
		if got := j.Headline(now); !strings.Contains(got, c.want) {
			t.Errorf("%+v: the headline is %s", c, got)
		}
		got := j.Explain(now)
		if !strings.Contains(got, c.want) || strings.HasSuffix(got, "conch cron shop tab --rerun shop/x") != c.rerun {
			t.Errorf("%+v: the advice is %s", c, got)
		}
	}
}

// The advice for a job that a corrected clock has stopped does not send its reader to the runners.
func TestAdviceAfterACorrectedClock(t *testing.T) {
	now := time.Now()
	j := view.Job{Name: "shop/x", State: view.JobOverdue, Overdue: true, Due: now, Warning: "a clock was ahead", Crontab: view.Crontab{Name: "shop"}}
	failed := j
	failed.State, failed.Failing, failed.Failure = view.JobFailed, true, new(view.Failure)
	for _, got := range []string{j.Explain(now), j.Brief(now), failed.Warnings(now)[0]} {
		if !strings.Contains(got, "a clock ") || !strings.HasSuffix(got, ": conch jobs forget shop/x") || strings.Contains(got, "conch why") {
			t.Error(got)
		}
	}
}
