package metrics_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/virtual"
	"github.com/conchlock/conch/metrics"
)

// The alert takes the highest tolerance of a cluster, so each peer must count the disk, and only once.
func TestToleranceCountsAFailedDisk(t *testing.T) {
	for kind, start := range map[string]func(testing.TB, int, ...func(*conch.Config)) *conchtest.Cluster{
		"a list":      conchtest.New,
		"invitations": conchtest.NewInvited,
	} {
		t.Run(kind, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var all []*metrics.Metrics
				cluster := start(t, 3, func(cfg *conch.Config) {
					m := metrics.New(metrics.Options{})
					cfg.Observer, all = m, append(all, m)
				})
				want := func(fault virtual.DiskFault, tolerance string) {
					t.Helper()
					env.Open(cluster).SetDiskFault("c", fault)
					if err := cluster.Peer("a").SetNote(t.Context(), "x", 0, []byte(tolerance), conch.Request{By: "test", Reason: "a write"}); err != nil {
						t.Fatal(err)
					}

					<-time.After(15 * time.Second)
					for _, m := range all {
						wantSeries(t, m, "conch_failure_tolerance "+tolerance)
					}
				}

				<-time.After(30 * time.Second) // All three have their votes by then.
				want(virtual.NoFault, "1")
				want(virtual.NoSpace, "0")
				want(virtual.NoFault, "1")
			})
		})
	}
}
