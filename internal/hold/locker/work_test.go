package locker_test

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/internal/hold/locker"
)

// With slow voters, a job may need longer to give its attempt back than Close waits for its hold.
func TestKeepOutlastsTheWaitForHolds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var released atomic.Bool
		release := func() error {
			released.Store(true)
			return nil
		}
		w := locker.NewWork()
		leave := w.Keep()
		if err := w.AddHold(); err != nil {
			t.Fatal(err)
		}

		err := w.Close(release)
		<-time.After(time.Minute)
		if !errors.Is(err, locker.ErrStillRunning) || released.Load() {
			t.Errorf("before the call has ended: %v, released: %t", err, released.Load())
		}

		leave()
		if err := w.Close(release); err != nil || !released.Load() {
			t.Errorf("after the call has ended: %v, released: %t", err, released.Load())
		}
	})
}
