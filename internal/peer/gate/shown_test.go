package gate_test

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/lab/check"
	"github.com/conchlock/conch/internal/lab/report"
	"github.com/conchlock/conch/view"
)

func TestJobShowsItsReservation(t *testing.T) {
	run(t, func(c cluster) {
		work := func(ctx context.Context, _ conch.Token) error { <-ctx.Done(); return ctx.Err() }
		job := func() view.Job {
			list, err := c.Client("a").Jobs(c.soon(), "")
			c.want(err, nil)
			return list.Jobs[0]
		}
		go func() {
			_ = c.at("d").Do(c.t.Context(), work, conch.Once("k"), conch.WithLease(5*time.Minute), conch.WithLabel("export"))
		}()
		pass(2 * ttl)
		c.Cut("d")
		pass(90 * time.Second)
		if j := job(); j.State != view.JobUnknown || j.Reservation == nil || j.Reservation.Explain(time.Now()) != "reserved for another 3m by export" {
			t.Errorf("during the outage, the job is %s with %+v", j.State, j.Reservation)
		}
		pass(4 * time.Minute)
		if j := job(); j.State != view.JobFailed || j.Reservation != nil {
			t.Errorf("after the lease, the job is %s with %+v", j.State, j.Reservation)
		}
		c.Heal("d")
		pass(3 * ttl)
		c.want(c.at("a").Reservation("build").Acquire(c.soon(), time.Hour), nil)
		go func() { _ = c.at("d").Do(c.t.Context(), work, conch.Once("next"), conch.WithOwner("build")) }()
		if pass(ttl); job().Running == nil {
			t.Error("the step does not run")
		}
		c.Crash("d")
		c.Restart("d")
		if pass(3 * ttl); job().Running != nil {
			t.Error("the step has died, and its reservation keeps the job running")
		}
	})
}

// lastLine keeps the latest line of a log.
type lastLine struct{ atomic.Value }

func (l *lastLine) Write(line []byte) (int, error) {
	l.Store(string(line))
	return len(line), nil
}

func TestLogsShowNoVisits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log lastLine
		c := cluster{conchtest.NewInvited(t, 4, func(cfg *conch.Config) {
			cfg.NoVote, cfg.Logger = cfg.Name == "d", slog.New(slog.NewTextHandler(&log, nil))
		}), t}
		c.lock(c.at("d"), conch.WithLease(time.Minute))
		c.rival(c.at("b"))
		c.waits(c.rival(c.at("c")), 3*ttl)
		before := log.Load()
		if pass(time.Minute); log.Load() != before {
			t.Errorf("renewals and polls have logged %s", log.Load())
		}
	})
}

func TestTraceShowsReservations(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		c := cluster{conchtest.NewInvited(t, 3, func(cfg *conch.Config) { cfg.TraceDir = dir }), t}
		r := c.at("a").Reservation("build")
		c.want(r.Acquire(c.soon(), time.Hour), nil)
		rival := c.rival(c.at("c"))
		c.want(r.Acquire(c.soon(), time.Hour), nil)
		c.want(c.lock(c.at("b"), conch.WithOwner("build")).Unlock(), nil)
		c.want(r.Renew(c.soon(), time.Second), nil)
		c.want(c.enters(rival, ttl).Unlock(), nil)
		c.want(c.lock(c.at("b"), conch.WithLease(time.Minute)).Unlock(), nil)
		c.want(c.lock(c.at("a")).Unlock(), nil)
	})
	const entries = 6
	r, err := check.Dir(dir)
	if err != nil || r.Verdict != check.True || r.Totals.Locks != 1 || r.Totals.Entries != entries || r.Totals.Exits != entries || r.Totals.Reserved != 3 {
		t.Fatalf("got %+v, %v", r, err)
	}
	for k := 1; k <= entries+1; k++ {
		if _, _, problem, err := report.Explain(dir, "", k); problem != nil || (err == nil) != (k <= entries) {
			t.Errorf("entry %d: %v, %v", k, problem, err)
		}
	}
	if _, err := report.Compose([]string{dir}, report.Options{Algorithms: func(string) *report.Algorithm { return nil }}); err != nil {
		t.Error(err)
	}
	text, err := os.ReadFile(filepath.Join(dir, "b.ndjson"))
	if err != nil || strings.Contains(string(text), reservation.SecretPrefix) {
		t.Fatalf("the trace names a secret owner, or cannot be read: %v", err)
	}
	if err := os.WriteFile(filepath.Join(dir, "b.ndjson"), regexp.MustCompile(`.*"event":"remove".*\n`).ReplaceAll(text, nil), 0o600); err != nil {
		t.Fatal(err)
	}
	if r, err := check.Dir(dir); err != nil || r.Verdict != check.False {
		t.Errorf("without the removal: got %+v, %v", r, err)
	}
}
