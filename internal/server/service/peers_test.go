package service

import (
	"strconv"
	"testing"
	"testing/synctest"

	conchv1 "github.com/conchlock/conch/proto/conch/v1"
	"github.com/conchlock/conch/proto/conch/v1/conchv1connect"
)

// Clients keep asking for the roll, so its cost must not grow with the number of locks.
func TestRollDoesNotListTheLocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer := join(t)
		_, c := serveInMemory(t, peer)
		get := func() {
			if _, err := conchv1connect.NewPeersClient(c).Get(t.Context(), new(conchv1.GetPeersRequest)); err != nil {
				t.Fatal(err)
			}
		}
		without := testing.AllocsPerRun(10, get)

		const locks = 500
		for i := range locks {
			hold, err := peer.Mutex(strconv.Itoa(i)).Lock(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			defer hold.Unlock()
		}
		synctest.Wait()
		if with := testing.AllocsPerRun(10, get); with > without+locks/2 {
			t.Errorf("the roll takes %.0f allocations without locks, and %.0f with %d", without, with, locks)
		}
	})
}
