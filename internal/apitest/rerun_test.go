package apitest

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/jobs/period"
)

// A job does not wait for the rerun that has started its program. When that rerun has ended, the
// environment has no effect.
func TestJobInsideRerun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.New(t, 3)
		hold := func() *conch.Hold {
			h, err := c.Peer("a").Mutex("x").Lock(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			return h
		}
		for _, inner := range []conch.Locks{c.Peer("b"), c.Client("b")} {
			job, rerun := inner.Mutex("x").With(conch.Once("k")), hold()
			t.Setenv(period.RerunEnv, fmt.Sprint(rerun.Token(), " x"))
			if _, err := job.TryLock(t.Context()); !errors.Is(err, conch.ErrSelfDeadlock) || errors.Is(err, conch.ErrNotAcquired) {
				t.Fatalf("TryLock inside the rerun: %v", err)
			}
			if _, err := job.Lock(t.Context()); !errors.Is(err, conch.ErrSelfDeadlock) {
				t.Errorf("Lock inside the rerun: %v", err)
			}
			ended, later := rerun.Unlock(), hold()
			if _, err := job.TryLock(t.Context()); !errors.Is(err, conch.ErrTaken) {
				t.Errorf("TryLock during a later hold: %v", err)
			}
			if err := errors.Join(ended, later.Unlock()); err != nil {
				t.Fatal(err)
			}
		}
	})
}
