package metrics

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/conchlock/conch/view"
)

// slowList has one job, and takes its time to list it.
type slowList struct {
	takes time.Duration
	err   error
}

func (l slowList) Jobs(context.Context, string) (view.Jobs, error) {
	<-time.After(l.takes)
	return view.Jobs{Jobs: []view.Job{{Name: "report", State: view.JobOK}}}, l.err
}

func TestScrapeKeepsItsJobsBesideASlowList(t *testing.T) {
	t.Parallel()
	slow := slowList{takes: 20 * time.Second}
	failing := slowList{takes: slow.takes, err: errors.New("no answer")}
	synctest.Test(t, func(t *testing.T) {
		var cache jobCache
		for _, scrape := range []struct {
			what    string
			after   time.Duration
			list    slowList
			hasJobs bool
		}{
			{"during the first list", 0, slow, false},
			{"during the second list", time.Minute, slow, true},
			{"during a list that will fail", time.Minute, failing, true},
			{"after that list", time.Minute, slow, false},
			{"after the next list", time.Minute, slow, true},
			{"long after the last list", time.Hour, slow, false},
		} {
			<-time.After(scrape.after)
			began := time.Now()
			metrics := cache.collect(scrape.list, 10)

			hasJobs := slices.ContainsFunc(metrics, func(m prometheus.Metric) bool { return m.Desc() == jobOverdue })
			if took := time.Since(began); hasJobs != scrape.hasJobs || took > jobsPatience {
				t.Errorf("a scrape %s takes %s, and has jobs: %v", scrape.what, took, hasJobs)
			}
		}
		<-time.After(slow.takes)
	})
}
