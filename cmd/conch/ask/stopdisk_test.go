package ask

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/virtual"
)

func TestCanStopCountsDisksOfVotersFromAList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.New(t, 3)
		hold, err := cluster.Peer("a").Mutex("x").Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Second) // Each voter stores what a new one must.
		env.Open(cluster).SetDiskFault("c", virtual.NoSpace)
		if err := hold.SetNote(t.Context(), []byte("text")); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()

		for peer, want := range map[string]bool{"a": false, "c": true} {
			s, err := statusWithStores(t.Context(), cluster.Client(peer))
			if err != nil || s.CanStop().Safe != want {
				t.Errorf("%s: %+v, %v", peer, s.CanStop(), err)
			}
		}
	})
}
