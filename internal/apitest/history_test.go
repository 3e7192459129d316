package apitest

import (
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/testkit/holdkind"
	"github.com/conchlock/conch/view"
)

// A job's machine dies, and then a second voter. The run is never shown as running again.
func TestHistoryOfAJobThatDies(t *testing.T) {
	withKinds(t, func(t *testing.T, c kindCluster, k editor) {
		c.runs(k, "job2", "of another job")
		if h, err := k.History(t.Context(), "job"); err != nil || h.Job != nil || len(h.Runs) != 0 {
			t.Fatalf("before the first run: %+v, %v", h, err)
		}
		c.runs(k, "job", "1")
		<-time.After(time.Second)
		holdOf(t, c.mutex(c.Peer("c"), "job"), conch.Once("2"), conch.WithLabel("root@web3 (process 7, report)"))
		want := func(after time.Duration, state view.JobState, result view.Result, text string) {
			t.Helper()
			<-time.After(after)
			h, err := k.History(t.Context(), " job")
			if err != nil || len(h.Runs) != 2 {
				t.Fatalf("%s: %+v, %v", state, h, err)
			}
			if e := h.Runs[1]; h.Runs[0].Result != view.RunSucceeded || e.Key != "2" || e.Machine != "web3" || e.Result != result {
				t.Errorf("%s: the runs are %+v", state, h.Runs)
			}
			list, _ := jobsOf(t, k, "job")
			if j := list.Jobs[0]; j.State != state || (j.Running != nil) != (state == view.JobRunning) || !strings.Contains(j.Explain(h.At), text) {
				t.Errorf("got %s, want %s: %s", j.State, state, j.Explain(h.At))
			}
		}
		want(time.Minute, view.JobRunning, view.RunRunning, "")
		c.Crash("c")
		if c.kind == holdkind.Lease { // Only missing renewals show that its holder is dead.
			want(time.Second, view.JobRunning, view.RunRunning, "")
			<-time.After(25 * time.Second)
		}
		want(time.Second, view.JobUnknown, view.RunUnknown, "Cannot tell")
		c.release("job") // Until then, the silent peer may still run a step.
		want(time.Minute+c.kind.Outlives(), view.JobFailed, view.RunFailed, "in a run that began at ")
		c.Crash("b")
		want(time.Minute, view.JobUnknown, view.RunUnknown, "Cannot tell")
	})
}
