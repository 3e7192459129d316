package viewcodec_test

import (
	"testing"
	"time"

	"github.com/conchlock/conch/internal/rpc/viewcodec"
	"github.com/conchlock/conch/view"
)

// To a client of an earlier release, a failed job that is not failing must be overdue.
func TestExhaustedKeyIsFailingForEarlierClients(t *testing.T) {
	for _, failing := range []bool{false, true} {
		for keys := range 2 {
			sent := viewcodec.EncodeJob(&view.Job{Failure: new(view.Failure), Failing: failing, ExhaustedKeys: keys})
			if got := viewcodec.DecodeJob(sent).Failing; got != failing || sent.GetFailing() != (failing || keys > 0) {
				t.Errorf("failing %t with %d keys: sent as %t, and read as %t", failing, keys, sent.GetFailing(), got)
			}
		}
	}
	if viewcodec.EncodeJob(&view.Job{ExhaustedKeys: 1}).GetFailing() {
		t.Error("a job is failing without a failure")
	}
}

// A peer of an earlier release sends no state, and never calls a running job with a cron schedule overdue.
func TestStateFromAnEarlierPeer(t *testing.T) {
	began := time.Date(2027, 1, 8, 3, 0, 1, 0, time.UTC)
	for missed, want := range map[time.Time]view.JobState{
		{}:                      view.JobRunning,
		began.AddDate(0, 0, -1): view.JobRunning,
		began.AddDate(0, 0, 1):  view.JobHung,
	} {
		sent := viewcodec.EncodeJob(&view.Job{Cron: true, Running: &view.Run{At: began}, LastMissed: missed})
		if got := viewcodec.DecodeJob(sent).State; got != want {
			t.Errorf("last missed at %s: got %s, want %s", missed, got, want)
		}
	}
}
