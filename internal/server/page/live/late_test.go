package live

import (
	"testing"
	"time"

	"github.com/conchlock/conch/view"
)

func TestListSaysSinceWhenAJobIsLate(t *testing.T) {
	scheduled := time.Date(2027, 1, 8, 3, 0, 0, 0, time.UTC)
	job := view.Job{Name: "x", State: view.JobOK, Cron: true, Grace: time.Hour, Due: scheduled.Add(time.Hour)}
	for after, want := range map[time.Duration]time.Time{time.Second: {}, time.Minute: scheduled} {
		list := jobsOf(t.Context(), withJobs{list: view.Jobs{At: scheduled.Add(after), Jobs: []view.Job{job}}})
		if got := list.Digests[job.Name].LateSince; !got.Equal(want) {
			t.Errorf("after %s, the job is late since %s, want %s", after, got, want)
		}
	}
}
