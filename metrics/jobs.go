package metrics

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/view"
)

// These describe the jobs of the whole cluster. Their label is "lock", since Prometheus uses
// "job" for itself.
var (
	jobsKnown    = prometheus.NewDesc("conch_jobs_known", "1 if the state of all jobs is known, else 0. If too few voters answer, the other metrics of jobs are absent.", nil, nil)
	jobOverdue   = prometheus.NewDesc("conch_job_overdue", "1 if the job is overdue, else 0. For the lock \"other\", the number of such jobs.", []string{"lock"}, nil)
	jobFailing   = prometheus.NewDesc("conch_job_failing", "1 if the last run of the job has failed, else 0. For the lock \"other\", the number of such jobs.", []string{"lock"}, nil)
	jobMissed    = prometheus.NewDesc("conch_job_missed_runs", "How many scheduled times or periods of the job have passed without a success, since the oldest of its last 100 runs.", []string{"lock"}, nil)
	jobMissedAt  = prometheus.NewDesc("conch_job_last_missed_timestamp_seconds", "The latest scheduled time or start of a period that the job has missed, in seconds since 1970, or 0.", []string{"lock"}, nil)
	jobNext      = prometheus.NewDesc("conch_job_next_run_timestamp_seconds", "The next scheduled time of the job, or when its next period begins, in seconds since 1970.", []string{"lock"}, nil)
	jobSucceeded = prometheus.NewDesc("conch_job_last_success_timestamp_seconds", "When the last successful run of the job began, in seconds since 1970.", []string{"lock"}, nil)
	jobTook      = prometheus.NewDesc("conch_job_last_success_duration_seconds", "How long the last successful run of the job took.", []string{"lock"}, nil)
)

const (
	// jobsPatience is how long a scrape waits for the voters. Prometheus gives it 10 s.
	jobsPatience = 5 * time.Second
	// jobsFresh is for how long scrapes get the same answer, because it takes all records
	// of a majority of the voters.
	jobsFresh = 10 * time.Second
)

// jobs keeps the metrics of the jobs from one scrape for the next ones.
type jobs struct {
	mu      sync.Mutex
	until   time.Time
	metrics []prometheus.Metric
}

// collect returns the metrics, with a label for at most limit jobs.
func (j *jobs) collect(peer *conch.Peer, limit int) []prometheus.Metric {
	j.mu.Lock()
	defer j.mu.Unlock()
	if time.Now().Before(j.until) {
		return j.metrics
	}
	ctx, cancel := context.WithTimeout(context.Background(), jobsPatience)
	defer cancel()
	all, err := peer.Jobs(ctx, "")
	j.metrics = []prometheus.Metric{newGauge(jobsKnown, number(err == nil && all.Incomplete == ""))}
	if err == nil && !all.Stale { // Old records would make a healthy job overdue.
		j.metrics = append(j.metrics, jobMetrics(all.Jobs, limit)...)
	}
	j.until = time.Now().Add(jobsFresh)
	return j.metrics
}

// jobMetrics gives labels to the jobs that are overdue, then to those that fail, then to those
// that have missed a run most recently, and then to the others. It reorders the list.
func jobMetrics(list []view.Job, limit int) (metrics []prometheus.Metric) {
	slices.SortStableFunc(list, func(a, b view.Job) int {
		return cmp.Or(cmp.Compare(number(b.Overdue), number(a.Overdue)), cmp.Compare(number(b.Failing), number(a.Failing)), b.LastMissed.Compare(a.LastMissed))
	})
	var overdue, failing, missed, missedAt float64 // of the jobs without a label
	for i := range list {
		j := &list[i]
		if limit <= 0 || j.Name == Other {
			overdue += number(j.Overdue)
			failing += number(j.Failing)
			missed += float64(j.Missed)
			missedAt = max(missedAt, lastMissed(j))
			continue
		}
		limit--
		metrics = append(metrics, newGauge(jobOverdue, number(j.Overdue), j.Name), newGauge(jobFailing, number(j.Failing), j.Name))
		if !j.Next.IsZero() {
			metrics = append(metrics, newGauge(jobNext, float64(j.Next.Unix()), j.Name),
				newGauge(jobMissed, float64(j.Missed), j.Name), newGauge(jobMissedAt, lastMissed(j), j.Name))
		}
		if r := j.Success; r != nil {
			metrics = append(metrics, newGauge(jobSucceeded, float64(r.At.Unix()), j.Name), newGauge(jobTook, r.Took.Seconds(), j.Name))
		}
	}
	return append(metrics, newGauge(jobOverdue, overdue, Other), newGauge(jobFailing, failing, Other),
		newGauge(jobMissed, missed, Other), newGauge(jobMissedAt, missedAt, Other))
}

func lastMissed(j *view.Job) float64 { return float64(max(0, j.LastMissed.Unix())) }

func newGauge(d *prometheus.Desc, value float64, labels ...string) prometheus.Metric {
	return prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
}
