package conchtest_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/conchtest"
)

func TestInvitedCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.NewInvited(t, 3)
		hold, err := cluster.Client("a").Mutex("x").Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		cluster.Wipe("b")
		cluster.Restart("b")
		cluster.Add("d")
		time.Sleep(time.Minute)
		cluster.Restart("c")
		cluster.Settle()
		for _, p := range cluster.Peers() {
			if h := p.Health(); !h.Ready || len(h.Voters) != 3 {
				t.Errorf("%s: %v", p.Name(), h)
			}
		}
		if err := hold.Unlock(); err != nil {
			t.Error(err)
		}
	})
}
