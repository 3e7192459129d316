package conchtest_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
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

func TestRefusedReservationNamesNewInvited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.New(t, 1)
		for _, m := range []*conch.Mutex{cluster.Peer("a").Mutex("x"), cluster.Client("a").Mutex("x")} {
			_, leased := m.With(conch.WithLease(time.Hour)).Lock(t.Context())
			for _, err := range []error{leased, m.Reservation("o").Acquire(t.Context(), time.Hour)} {
				if !errors.Is(err, conch.ErrReservationsUnsupported) || !strings.Contains(err.Error(), "conchtest.NewInvited") {
					t.Errorf("the error is %v", err)
				}
			}
		}
	})
}
