package reserved

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/view"
)

// lateStep is a Source that grants no visit, and shows a step from some time on.
type lateStep struct {
	*store
	begins time.Time
}

func (lateStep) Acquire(ctx context.Context, _ string, _ locker.Request) (locker.Hold, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func (s lateStep) Look(_ context.Context, lock string) (v view.View, _ error) {
	if time.Now().After(s.begins) {
		v.Locks = []view.Lock{{Name: lock, Holder: &view.Holder{Token: 2, Reservation: &view.Reservation{Token: 1}}}}
	}
	return v, nil
}

func (lateStep) ReserveInStep(context.Context, string, algo.Token, reservation.Change) error {
	return nil
}

func TestQueuedAcquireNoticesItsStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := lateStep{new(store), time.Now().Add(201 * time.Second)}
		err := Owner{Agent: NewAgent(s, nil, "test"), Lock: "x", Name: "me"}.Acquire(t.Context(), locker.Request{}, length)
		if late := time.Since(s.begins); err != nil || late < 0 || late > 5*time.Second {
			t.Errorf("got %v, %s after the step began", err, late)
		}
	})
}
