package show

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/view"
)

// The list, conch why and conch status show the same state, and only trouble is an alarm.
func TestJobStates(t *testing.T) {
	t.Parallel()
	now := time.Now()
	run := &view.Run{By: "web2", At: now.Add(-3 * time.Hour), Took: 3 * time.Hour}
	for _, c := range []struct {
		job              view.Job
		state            string
		alarms, warnings int
	}{
		{view.Job{Success: run}, "ok", 0, 0},
		{view.Job{Running: run}, "running for 3h0m", 0, 0},
		{view.Job{Running: run, Overdue: true, Due: now.Add(-time.Hour)}, "hung, running for 3h0m", 1, 0},
		{view.Job{Overdue: true, Due: now.Add(-time.Hour)}, "overdue by 1h0m", 1, 0},
		{view.Job{Overdue: true, Failing: true, Failure: &view.Failure{Run: *run, Count: 3, Error: "\x1b[2J"}}, "failed 3 times", 1, 0},
		{view.Job{Pause: &view.Pause{By: "alice", Reason: "\x1b[2J", Overlong: true}}, "paused by alice", 0, 1},
		{view.Job{Success: run, Unchecked: run}, "ok", 0, 1},
	} {
		c.job.Name, c.job.State = "x", view.StateOf(&c.job)
		list := &view.Jobs{At: now, Jobs: []view.Job{c.job}}
		var table, why, status strings.Builder
		if err := Jobs(&table, list); err != nil {
			t.Fatal(err)
		}
		WhyJob(&why, list)
		JobSummary(&status, list)
		all := table.String() + why.String() + status.String()
		if !strings.Contains(table.String(), "  "+c.state+"  ") || !strings.Contains(why.String(), ": "+c.state+"\n") ||
			!strings.Contains(status.String(), fmt.Sprintf("jobs: 1 %s\n", c.job.State)) || strings.Contains(all, "\x1b") {
			t.Errorf("want %q in:\n%s", c.state, all)
		}
		if alarms, _ := Advice(list); len(alarms) != c.alarms || len(JobWarnings(list)) != c.warnings {
			t.Errorf("%s: alarms %q, warnings %q", c.state, alarms, JobWarnings(list))
		}
	}
}

// A list that may lack jobs does not pass for an empty one.
func TestUnknownJobs(t *testing.T) {
	t.Parallel()
	for _, doubt := range []string{"", "b is down"} {
		var why, status strings.Builder
		WhyJob(&why, &view.Jobs{Incomplete: doubt})
		JobSummary(&status, &view.Jobs{Incomplete: doubt})
		for _, text := range []string{why.String(), status.String()} {
			if !strings.Contains(text, doubt) || (text == "") != (doubt == "") {
				t.Errorf("with the doubt %q, it says %q", doubt, text)
			}
		}
	}
}
