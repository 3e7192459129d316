package show

import (
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/jobs/runners"
	"github.com/conchlock/conch/internal/text/cronname"
	"github.com/conchlock/conch/view"
)

func TestNextRunOnlyIfSomethingCanStartIt(t *testing.T) {
	now := time.Now()
	for name, c := range map[string]struct{ idle, stale bool }{"a runner": {}, "no runner": {idle: true}, "no majority": {stale: true}} {
		line := view.Job{
			Name: "shop/x", State: view.JobFailed, Failing: true, Failure: &view.Failure{Count: 1}, Attempts: 1, AttemptsUsed: 1,
			Next: now.Add(7 * time.Minute), Missed: 37, LastMissed: now, Crontab: view.Crontab{Name: "shop", Idle: c.idle},
		}
		check := view.Job{Name: cronname.Check("shop"), State: view.JobOK, Success: &view.Run{Program: cronname.Program("shop")}, Next: now.Add(23 * time.Second)}
		list := &view.Jobs{At: now, Stale: c.stale, Jobs: []view.Job{check, line}}
		crontabs := runners.Crontabs{"shop": {Idle: c.idle}}

		var table, why, history strings.Builder
		if err := Jobs(&table, list, crontabs); err != nil {
			t.Fatal(err)
		}
		if err := History(&history, &view.History{At: now, Stale: c.stale, Job: &line}, crontabs, nil); err != nil {
			t.Fatal(err)
		}
		WhyJob(&why, list, crontabs, nil)
		remarks := RemarksOn(list, crontabs, nil, func(string) bool { return true })

		const due = "Its next run is due"
		for _, shown := range []struct{ text, next string }{
			{table.String(), "in 7m"}, {table.String(), "in 23s"}, {why.String(), due}, {history.String(), due}, {remarks.Alarms[0], due},
		} {
			if want := !c.idle && !c.stale; strings.Contains(shown.text, shown.next) != want {
				t.Errorf("%s: whether this has %q should be %t:\n%s", name, shown.next, want, shown.text)
			}
		}
		if !strings.Contains(table.String(), "37, last") || list.Jobs[1].Next.IsZero() {
			t.Errorf("%s: the missed runs are not shown, or the list has changed:\n%s", name, &table)
		}
	}
}
