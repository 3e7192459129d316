package apitest

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/virtual"
	"github.com/conchlock/conch/view"
)

// Without any write, clients learn of the read-only disks of a voter and a spare, and of their recovery.
func TestIdleDisksFailAndRecover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.NewInvited(t, 4)
		<-time.After(time.Minute)
		for _, fault := range []virtual.DiskFault{virtual.ReadOnly, virtual.NoFault} {
			env.Open(c).SetDiskFault("c", fault)
			env.Open(c).SetDiskFault("d", fault)
			<-time.After(12 * time.Second)
			for name, affected := range map[string]bool{"a": false, "c": true, "d": true} {
				s, err := c.Client(name).Status(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				fails := fault != virtual.NoFault
				named := slices.ContainsFunc(s.Health.Voters, func(v view.Voter) bool { return v.Failing })
				if named != fails || s.Store.Failing != (fails && affected) {
					t.Errorf("fault %q: %s reports %+v and %+v", fault, name, s.Store, s.Health)
				}
				if stop := s.CanStop(); !s.Health.Ready || stop.Safe != (!fails || affected) {
					t.Errorf("fault %q: %s is %s, and says %+v", fault, name, s.Health, stop)
				}
			}
		}
	})
}
