package client_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
)

// An older peer ignores the owner, and grants a plain hold.
func TestStepAtAnOlderPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newSlowNet(t)
		n.noOwners = true
		x := n.client(false, func(string) fate { return fate{} }).Mutex("x")
		_, step := x.Lock(t.Context(), conch.WithOwner("me"))
		_, release := x.Reservation("me").Release(t.Context())
		for _, err := range []error{step, release, x.Reservation("me").Renew(t.Context(), time.Hour)} {
			if !errors.Is(err, conch.ErrReservationsUnsupported) || !strings.Contains(err.Error(), "upgrade") {
				t.Errorf("got %v", err)
			}
		}
		synctest.Wait()
		if _, err := n.peer.Mutex("x").TryLock(t.Context()); err != nil {
			t.Errorf("the plain hold was not given back: %v", err)
		}
	})
}
