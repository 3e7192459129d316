package show

import (
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/view"
)

func TestHistoryPrintsEachCauseOnce(t *testing.T) {
	h := &view.History{At: time.Date(2027, 1, 8, 12, 0, 0, 0, time.UTC)}
	for i, cause := range []string{"no paper", "no paper", "no ink", "exit code 2", "exit code 2", "no paper"} {
		run := view.Run{By: "web1", At: h.At.Add(time.Duration(i-6) * time.Hour)}
		h.Runs = append(h.Runs, view.Entry{Run: run, Result: view.RunFailed, ExitCode: 2, Error: cause})
		h.Job = &view.Job{Name: "x", State: view.JobFailed, Failing: true, Failure: &view.Failure{Run: run, ExitCode: 2, Error: cause}}
	}

	var out strings.Builder
	if err := History(&out, h, nil, nil); err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]int{
		"no paper": 1, "no ink": 1, "failed: exit code 2\n": 2, "failed: the same cause\n": 1,
		"failed: the same cause as at 2027-01-08 06:00:00 UTC\n": 1, "x failed on web1 at 11:00 UTC.\n": 1,
	} {
		if got := strings.Count(out.String(), text); got != want {
			t.Errorf("%q occurs %d times, want %d:\n%s", text, got, want, &out)
		}
	}
}

func TestListTellsOfDeadRunsAndWrongClocks(t *testing.T) {
	now := time.Date(2027, 1, 8, 12, 0, 0, 0, time.UTC)
	list := &view.Jobs{At: now, Jobs: []view.Job{
		{Name: "early", State: view.JobOverdue, Overdue: true, Due: now, Warning: "w", Success: &view.Run{At: now.Add(20 * time.Minute)}},
		{
			Name: "shop/dead", State: view.JobUnknown, Unknown: &view.Run{By: "web1"}, Attempts: 1, AttemptsUsed: 1,
			Token: 7, Reservation: &view.Reservation{Token: 7}, Crontab: view.Crontab{Name: "shop", File: "tab", Dir: "/srv"},
		},
	}}

	var out strings.Builder
	if err := Jobs(&out, list, nil); err != nil {
		t.Fatal(err)
	}
	JobSummary(&out, list, nil)
	for _, want := range []string{"  overdue  ", "  20m in the future  ", "\n" + CommandIndent + "cd /srv && conch cron shop tab --rerun shop/dead\n"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the list lacks %q:\n%s", want, &out)
		}
	}
}
