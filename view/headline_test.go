package view_test

import (
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/view"
)

func TestHeadline(t *testing.T) {
	const waits = "waits until 03:09 CET: its run on web2 has been silent for 1m"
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
		{view.Job{Overdue: true, Due: now, Running: &run}, "x hangs: it has been running on web2 for 1s"},
		{view.Job{Unknown: &run, Token: 7, Reservation: lease}, "x " + waits},
		{view.Job{Unknown: &run}, "x has a run on web2 that gives no sign of life"},
		{view.Job{Pause: &view.Pause{By: "alice", Since: now}}, "x is paused by alice since 03:05 CET"},
	} {
		j := c.job
		j.Name, j.Schedule, j.Crontab.Name, j.State = "x", "0 3 * * * in Europe/Berlin", "shop", view.StateOf(&j)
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

	const want = "The job waits until 03:05 UTC. Its lock is free in 4m. To free the lock now, check the run on web3. " +
		"Only if its work has stopped: conch unlock x --force --token 7 --reason 'its work has stopped' --now"
	if got := j.Explain(now); !strings.HasSuffix(got, want) {
		t.Errorf("\n got %s\nwant %s", got, want)
	}
}
