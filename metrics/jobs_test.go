package metrics_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/testkit/holdkind"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/metrics"
)

// wantSeries compares all series of the gauges that a sorted list names with that list.
func wantSeries(t *testing.T, m *metrics.Metrics, want ...string) {
	t.Helper()
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(m)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, f := range families {
		if !slices.ContainsFunc(want, func(line string) bool { return line[:strings.IndexAny(line, "{ ")] == f.GetName() }) {
			continue
		}
		for _, s := range f.GetMetric() {
			name := f.GetName()
			for _, l := range s.GetLabel() {
				name += fmt.Sprintf("{%s=%q}", l.GetName(), l.GetValue())
			}
			got = append(got, fmt.Sprint(name, " ", s.GetGauge().GetValue()))
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// observed starts three peers, and returns the metrics of a.
func observed(t *testing.T, kind holdkind.Kind, o metrics.Options) (*conchtest.Cluster, *metrics.Metrics) {
	t.Helper()
	m := metrics.New(o)
	return kind.Cluster(t, 3, func(cfg *conch.Config) {
		if cfg.Name == "a" {
			cfg.Observer = m
		}
	}), m
}

// runJob runs a job that is due every period, takes 8 s, and then returns an error or nil.
func runJob(t *testing.T, kind holdkind.Kind, at *conch.Peer, name string, period time.Duration, result error) {
	t.Helper()
	work := func(context.Context, conch.Token) error { <-time.After(8 * time.Second); return result }
	if err := kind.Mutex(t, at, name).Do(t.Context(), work, conch.Every(period, 0)); !errors.Is(err, result) {
		t.Fatal(err)
	}
}

// A voter reports a job that runs elsewhere. It is overdue only when a whole period has gone
// without a success, and nothing is claimed without a majority.
func TestJobMetrics(t *testing.T) {
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		c, m := observed(t, kind, metrics.Options{})
		<-time.After(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute)))
		runJob(t, kind, c.Peer("b"), "report", time.Minute, nil)
		<-time.After(100 * time.Second)
		wantSeries(t, m, `conch_job_last_success_duration_seconds{lock="report"} 8`, `conch_job_overdue{lock="other"} 0`, `conch_job_overdue{lock="report"} 0`, "conch_jobs_known 1")
		<-time.After(20 * time.Second)
		wantSeries(t, m, `conch_job_overdue{lock="other"} 0`, `conch_job_overdue{lock="report"} 1`)
		missed := time.Now().Truncate(time.Minute).Add(-time.Minute)
		runJob(t, kind, c.Peer("b"), "report", time.Minute, nil)
		<-time.After(10 * time.Second)
		wantSeries(t, m,
			`conch_job_last_missed_timestamp_seconds{lock="other"} 0`, fmt.Sprint(`conch_job_last_missed_timestamp_seconds{lock="report"} `, float64(missed.Unix())),
			`conch_job_missed_runs{lock="other"} 0`, `conch_job_missed_runs{lock="report"} 1`,
			fmt.Sprint(`conch_job_next_run_timestamp_seconds{lock="report"} `, float64(missed.Add(2*time.Minute).Unix())),
			`conch_job_overdue{lock="other"} 0`, `conch_job_overdue{lock="report"} 0`)
		c.Cut("a")
		<-time.After(20 * time.Second)
		wantSeries(t, m, "conch_jobs_known 0")
		if n := testutil.CollectAndCount(m, "conch_job_overdue"); n != 0 {
			t.Errorf("%d series about jobs without a majority", n)
		}
	})
}

// However many jobs there are, few have a label: those in trouble first. The rest is counted.
func TestJobLabelsAreBounded(t *testing.T) {
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		c, m := observed(t, kind, metrics.Options{Locks: 2})
		for i := range 5 {
			runJob(t, kind, c.Peer("b"), fmt.Sprint("healthy-", i), time.Hour, nil)
		}
		for _, name := range []string{"other", "x", "y", "z"} {
			runJob(t, kind, c.Peer("c"), name, time.Hour, errors.New("no paper"))
		}
		wantSeries(t, m, `conch_job_failing{lock="other"} 2`, `conch_job_failing{lock="x"} 1`, `conch_job_failing{lock="y"} 1`)
	})
}

// A view of all locks lists only the first 1,000. Jobs beyond those are reported all the same.
func TestJobMetricsWithManyLocksInUse(t *testing.T) {
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		c, m := observed(t, kind, metrics.Options{})
		lock := func(m *conch.Mutex, options ...conch.Option) *conch.Hold {
			hold, err := m.Lock(t.Context(), options...)
			if err != nil {
				t.Fatal(err)
			}
			return hold
		}
		lock(kind.Mutex(t, c.Peer("b"), "running"), conch.Once("1"))
		if err := lock(kind.Mutex(t, c.Peer("b"), "without-result"), conch.Once("1")).Unlock(); err != nil {
			t.Fatal(err)
		}
		<-time.After(2 * time.Second)
		for i := range 1001 {
			lock(c.Peer("b").Mutex(fmt.Sprint("account-", i)))
		}
		wantSeries(t, m, `conch_job_failing{lock="other"} 0`, `conch_job_failing{lock="running"} 0`, `conch_job_failing{lock="without-result"} 1`, "conch_jobs_known 1")
	})
}

type exitCode int

func (exitCode) Error() string   { return "it has failed" }
func (e exitCode) ExitCode() int { return int(e) }

// The metrics have the state of a job and the facts for its alert. A pause silences the alert, and is
// reported itself after seven days.
func TestMetricsOfAFailedAndPausedJob(t *testing.T) {
	longtest.Skip(t)
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		m := metrics.New(metrics.Options{})
		ttl := time.Hour
		if kind != holdkind.Plain {
			ttl = holdkind.Length / 5
		}
		peer := kind.Cluster(t, 1, func(cfg *conch.Config) { cfg.Observer, cfg.TTL = m, ttl }).Peer("a")
		now := float64(time.Now().Unix())
		for range 2 {
			err := kind.Mutex(t, peer, "export").Do(t.Context(), func(context.Context, conch.Token) error { return exitCode(2) },
				conch.Schedule("@daily", ""), conch.WithAttempts(2), conch.WithLabel("deploy@web2 (process 7, export)"))
			if !errors.Is(err, exitCode(2)) {
				t.Fatal(err)
			}
		}
		kind.Release(t, peer, "export")
		states := func(state string) (series []string) {
			for _, s := range []string{"failed", "hung", "ok", "overdue", "paused", "retired", "running", "unknown"} {
				series = append(series, fmt.Sprintf(`conch_job_state{lock="other"}{state=%q} 0`, s))
			}
			return slices.Insert(series, 0, fmt.Sprintf(`conch_job_state{lock="export"}{state=%q} 1`, state))
		}
		wantSeries(t, m, states("failed")...)
		wantSeries(t, m, `conch_job_consecutive_failures{lock="export"} 2`, `conch_job_consecutive_failures{lock="other"} 0`,
			`conch_job_last_failure_timestamp_seconds{exit_code=""}{host=""}{lock="other"} 0`,
			fmt.Sprint(`conch_job_last_failure_timestamp_seconds{exit_code="2"}{host="web2"}{lock="export"} `, now))
		if _, err := peer.PauseJob(t.Context(), "export", 0, 0, conch.Request{By: "the operator"}); err != nil {
			t.Fatal(err)
		}
		if kind != holdkind.Plain { // With the shorter TTL, seven days take too long to simulate.
			<-time.After(ttl)
			wantSeries(t, m, states("paused")...)
			return
		}
		<-time.After(7 * 24 * time.Hour)
		wantSeries(t, m, states("paused")...)
		wantSeries(t, m, `conch_job_failing{lock="export"} 0`, `conch_job_failing{lock="other"} 0`,
			`conch_job_overdue{lock="export"} 0`, `conch_job_overdue{lock="other"} 0`,
			`conch_job_pause_overlong{lock="export"} 1`, `conch_job_pause_overlong{lock="other"} 0`,
			`conch_job_paused_timestamp_seconds{by=""}{lock="other"} 0`, fmt.Sprint(`conch_job_paused_timestamp_seconds{by="the operator"}{lock="export"} `, now))
	})
}

func TestKeyWithoutAttemptsKeepsItsAlert(t *testing.T) {
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		m := metrics.New(metrics.Options{})
		job := kind.Mutex(t, kind.Cluster(t, 1, func(cfg *conch.Config) { cfg.Observer = m }).Peer("a"), "export")
		for key, result := range []error{exitCode(2), nil} {
			err := job.Do(t.Context(), func(context.Context, conch.Token) error { return result }, conch.Once(fmt.Sprint(key)), conch.WithAttempts(1))
			if !errors.Is(err, result) {
				t.Fatal(err)
			}
		}
		wantSeries(t, m, `conch_job_failing{lock="export"} 1`, `conch_job_failing{lock="other"} 0`)
		wantSeries(t, m, `conch_job_consecutive_failures{lock="export"} 0`, `conch_job_consecutive_failures{lock="other"} 0`)
	})
}
