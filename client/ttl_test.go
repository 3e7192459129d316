package client_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/conchtest"
)

// A session shortens the leases of the cluster only if its TTL is given, or beyond an hour.
func TestDefaultTTLFollowsCluster(t *testing.T) {
	for _, c := range []struct{ cluster, ttl, minTTL, lease time.Duration }{
		{cluster: time.Minute, lease: time.Minute},
		{cluster: time.Minute, minTTL: 10 * time.Second, lease: time.Minute},
		{cluster: time.Minute, ttl: 3 * time.Second, minTTL: 10 * time.Second, lease: 3 * time.Second},
		{cluster: 2 * time.Hour, lease: time.Hour},
	} {
		synctest.Test(t, func(t *testing.T) {
			cluster := conchtest.New(t, 1, func(cfg *conch.Config) { cfg.TTL = c.cluster })
			locks := cluster.Client("a", func(cfg *client.Config) { cfg.TTL, cfg.MinTTL = c.ttl, c.minTTL })
			hold := must(locks.Mutex("x").Lock(t.Context()))
			<-hold.Renewed()
			if left := time.Until(hold.Deadline()); hold.TTL() != c.lease || left < c.lease/2 {
				t.Errorf("%+v: the TTL is %s, and %s are left after a renewal", c, hold.TTL(), left)
			}
		})
	}
}
