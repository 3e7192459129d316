package viewcodec_test

import (
	"testing"
	"time"

	"github.com/conchlock/conch/internal/rpc/viewcodec"
	"github.com/conchlock/conch/view"
)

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
