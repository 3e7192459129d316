package service_test

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/text/lockname"
	"github.com/conchlock/conch/view"
)

// A limited client learns which peers answer, and nothing about the lock.
func TestLimitedClientMayProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPinned(t).start("a")
		sure(p.peers["a"].Mutex(lockname.Probe).Lock(t.Context()))(t)
		c := p.client(client.Config{Credential: p.inviteLimited(limit{"see", "bill-*"})})

		errSeen := errors.New("seen")
		err := c.Watch(t.Context(), lockname.Probe, func(v view.View) error {
			if len(v.Locks) > 0 {
				t.Errorf("the client sees %+v", v.Locks)
			}
			return errSeen
		})
		if !errors.Is(err, errSeen) {
			t.Errorf("the watch has ended with %v", err)
		}
		wantRefusal(t, c, lockname.Probe, "its rights: see on bill-*")
	})
}
