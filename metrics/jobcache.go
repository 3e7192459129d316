package metrics

import (
	"context"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/conchlock/conch/view"
)

const (
	// jobsPatience is how long a scrape waits for a list. Prometheus gives it 10 s.
	jobsPatience = 5 * time.Second
	// listTime bounds a list, which goes on after its scrape.
	listTime = time.Minute
	// jobsFresh is for how long scrapes get the same answer, because a list takes all records of a
	// majority of the voters. With many jobs, that time is jobFresh for each of them.
	jobsFresh = 10 * time.Second
	jobFresh  = 500 * time.Microsecond
	// jobsStale is until what age an answer stands in for a list that is late.
	jobsStale = 5 * time.Minute
)

// jobSource is the part of a conch.Peer that jobCache needs. A list ends when the peer is closed.
type jobSource interface {
	Jobs(ctx context.Context, prefix string) (view.Jobs, error)
}

// jobCache keeps the metrics of the jobs from one scrape for the next ones.
type jobCache struct {
	mu      sync.Mutex
	metrics []prometheus.Metric
	fresh   time.Time     // Until then, no new list is begun.
	stale   time.Time     // From then on, the metrics are not served.
	listed  chan struct{} // closed when the list that is under way has ended; nil without one
}

// collect returns the metrics, with a label for at most limit jobs.
func (j *jobCache) collect(from jobSource, limit int) []prometheus.Metric {
	if listed := j.refresh(from, limit); listed != nil {
		select {
		case <-listed:
		case <-time.After(jobsPatience):
		}
	}

	j.mu.Lock()
	defer j.mu.Unlock()
	if time.Now().After(j.stale) {
		return []prometheus.Metric{newGauge(jobsKnown, 0)}
	}
	return j.metrics
}

// refresh begins a list if one is due. It returns j.listed.
func (j *jobCache) refresh(from jobSource, limit int) <-chan struct{} {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.listed == nil && !time.Now().Before(j.fresh) {
		j.listed = make(chan struct{})
		go j.list(from, limit)
	}
	return j.listed
}

// list replaces the metrics, even if it fails.
func (j *jobCache) list(from jobSource, limit int) {
	began := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), listTime)
	defer cancel()
	all, err := from.Jobs(ctx, "")

	metrics := []prometheus.Metric{newGauge(jobsKnown, number(err == nil && all.Incomplete == ""))}
	if err == nil && !all.Stale { // Old records would make a healthy job overdue.
		metrics = append(metrics, jobMetrics(all.Jobs, limit)...)
	}

	j.mu.Lock()
	defer j.mu.Unlock()
	j.metrics = metrics
	j.fresh = time.Now().Add(max(jobsFresh, time.Duration(len(all.Jobs))*jobFresh))
	j.stale = began.Add(jobsStale)
	close(j.listed)
	j.listed = nil
}
