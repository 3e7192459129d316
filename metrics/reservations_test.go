package metrics_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/metrics"
)

func TestReservations(t *testing.T) {
	for label, want := range map[string]string{
		"export (process 7)":                    "export (process 7)",
		"deploy@web1 (process 4711, report.sh)": "deploy@web1 (report.sh)",
		"build from deploy@web1 (process 4711)": "build from deploy@web1",
	} {
		testReservations(t, label, want)
	}
}

func testReservations(t *testing.T, label, want string) {
	synctest.Test(t, func(t *testing.T) {
		m := metrics.New(metrics.Options{Locks: 1})
		a := conchtest.NewInvited(t, 1, func(cfg *conch.Config) { cfg.Observer = m }).Peer("a")
		if _, err := a.Mutex("wanted").Lock(t.Context(), conch.WithLease(time.Hour), conch.WithLabel(label)); err != nil {
			t.Fatal(err)
		}
		if err := a.Mutex("deploy").Reservation("build").Acquire(t.Context(), 10*time.Minute); err != nil {
			t.Fatal(err)
		}
		go func() { _, _ = a.Mutex("wanted").Lock(t.Context()) }()
		<-time.After(time.Minute)
		wantSeries(t, m, "conch_locks_held 0", "conch_locks_reserved 2", "conch_locks_wanted 1", "conch_waiting_callers 1")
		registry := prometheus.NewPedanticRegistry()
		registry.MustRegister(m)
		families, err := registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		left := make(map[string]time.Duration)
		for _, f := range families {
			for _, s := range f.GetMetric() {
				switch labels := s.GetLabel(); f.GetName() {
				case "conch_reservation_left_seconds":
					left[labels[1].GetValue()+"/"+labels[0].GetValue()] = (time.Duration(s.GetGauge().GetValue()) * time.Second).Round(time.Minute)
				case "conch_lock_hold_seconds", "conch_lock_handoff_seconds":
					if lock := labels[0].GetValue(); s.GetHistogram().GetSampleCount() > 0 || lock != "wanted" && lock != metrics.Other {
						t.Errorf("%s counts a visit or a line of %q", f.GetName(), lock)
					}
				}
			}
		}
		if len(left) != 2 || left["wanted/"+want] != time.Hour || left["other/"] != 9*time.Minute {
			t.Errorf("the times left are %v", left)
		}
	})
}
