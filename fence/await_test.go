package fence

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// busyDisk has a lock that another process holds until free is closed.
type busyDisk struct {
	disk
	free     chan struct{}
	unlocked bool
}

func (d *busyDisk) lock(_ string, wait bool) (unlock func(), ok bool, err error) {
	if !wait {
		return nil, false, nil
	}
	<-d.free
	return func() { d.unlocked = true }, true, nil
}

// A lock that is granted after its caller has given up is released at once.
func TestLateLockIsReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &busyDisk{free: make(chan struct{})}
		k := keeper{disk: d}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := k.enter(ctx, "file", "lock"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v while another process holds the lock", err)
		}
		close(d.free)
		synctest.Wait()
		if !d.unlocked || len(k.turns.keys) != 0 {
			t.Errorf("unlocked is %t and %d turns are left, want true and 0", d.unlocked, len(k.turns.keys))
		}
	})
}
