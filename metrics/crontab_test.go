package metrics

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/conchlock/conch/view"
)

// A retired job is the last to get a label. Without a label, a crontab's check has no missed runs.
func TestJobsOfACrontab(t *testing.T) {
	retired := view.Job{Name: "shop/a", State: view.JobRetired, Crontab: view.Crontab{Name: "shop", Retired: true}}
	got := gauges(t, 1, retired, view.Job{Name: "shop/b", State: view.JobOK})
	if got["conch_job_state other retired"] != 1 || got["conch_job_state shop/b ok"] != 1 {
		t.Errorf("got %v", got)
	}
	got = gauges(t, 0, view.Job{Name: "shop/crontab-check", Missed: 5, LastMissed: time.Unix(9, 0)}, view.Job{Name: "shop/b", Missed: 1, LastMissed: time.Unix(7, 0)})
	if got["conch_job_missed_runs other"] != 1 || got["conch_job_last_missed_timestamp_seconds other"] != 7 {
		t.Errorf("got %v", got)
	}
}

// gauges returns the metrics of jobs, by their names and the values of their labels.
func gauges(t *testing.T, limit int, list ...view.Job) map[string]float64 {
	t.Helper()
	registry := prometheus.NewRegistry()
	registry.MustRegister(prometheus.CollectorFunc(func(out chan<- prometheus.Metric) {
		for _, m := range jobMetrics(list, limit) {
			out <- m
		}
	}))
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	values := make(map[string]float64)
	for _, family := range families {
		for _, m := range family.GetMetric() {
			key := family.GetName()
			for _, label := range m.GetLabel() {
				key += " " + label.GetValue()
			}
			values[key] = m.GetGauge().GetValue()
		}
	}
	return values
}
