package metrics_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/metrics"
)

// A lock that several callers share is one lock.
func TestSharedLockCountsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := metrics.New(metrics.Options{})
		peer := conchtest.New(t, 1, func(cfg *conch.Config) { cfg.Observer = m }).Peer("a")
		for _, name := range []string{"x", "y", "x"} {
			if _, err := peer.RWMutex(name).RLock(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		const want = "# HELP conch_locks_held Locks that are held at this peer.\n# TYPE conch_locks_held gauge\nconch_locks_held 2\n"
		if err := testutil.CollectAndCompare(m, strings.NewReader(want), "conch_locks_held"); err != nil {
			t.Error(err)
		}
	})
}
