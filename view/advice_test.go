package view_test

import (
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/view"
)

// The command in the advice can be pasted into a shell, and its times are those of the reader.
func TestAdviceForAFailedJob(t *testing.T) {
	now := time.Date(2027, 1, 8, 9, 0, 0, 0, time.FixedZone("CET", 3600))
	run := view.Run{By: "deploy@web2 (process 7, export)", At: time.Date(2027, 1, 8, 2, 0, 0, 0, time.UTC)}
	j := view.Job{Name: "export", Failing: true, Failure: &view.Failure{Run: run, ExitCode: 2, Error: "the command has ended with exit code 2", Count: 3}}
	j.State = view.StateOf(&j)
	if got, want := j.Explain(now), "export failed 3 times, last on web2 at 03:00 CET (exit code 2). To run it again: conch lock export --rerun -- COMMAND"; got != want {
		t.Errorf("\n got %s\nwant %s", got, want)
	}
	j.Name, j.Failure.By = "today's $job", "the exporter"
	if got := j.Explain(now.AddDate(1, 0, 0)); !strings.Contains(got, "on the exporter on Jan 8, 2027 at 03:00") || !strings.Contains(got, `conch lock 'today'\''s $job' --rerun`) {
		t.Error(got)
	}
}
