package problems

import (
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/view"
)

func TestNextRunOnlyIfSomethingCanStartIt(t *testing.T) {
	now := time.Now()
	for name, c := range map[string]struct{ idle, stale bool }{"a runner": {}, "no runner": {idle: true}, "no majority": {stale: true}} {
		list := &view.Jobs{At: now, Stale: c.stale, Jobs: []view.Job{{
			Name: "shop/x", State: view.JobFailed, Failing: true, Failure: &view.Failure{Count: 1}, Attempts: 1, AttemptsUsed: 1,
			Next: now.Add(time.Hour), Crontab: view.Crontab{Name: "shop", Idle: c.idle},
		}}}

		found := Find(new(view.Status), new(view.View), new(view.Holds), list, "")
		text := found[Index(found, JobKey+"shop/x")].Text
		if want := !c.idle && !c.stale; strings.Contains(text, "Its next run is due") != want {
			t.Errorf("%s: the alert is %q", name, text)
		}
	}
}
