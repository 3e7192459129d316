package reserved

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/rpc/fault"
)

// store is a Source with one lock. It grants every visit at once, and leaves the writes to a function.
type store struct {
	Source
	write func(reservation.Change) error
}

func (*store) AllowReservations(context.Context, string, time.Duration, bool) error { return nil }

func (s *store) Acquire(ctx context.Context, _ string, _ locker.Request) (locker.Hold, error) {
	return visit{store: s}, context.Cause(ctx)
}

type visit struct {
	locker.Hold
	store *store
}

func (visit) Token() algo.Token                                       { return 1 }
func (visit) Release() error                                          { return nil }
func (v visit) Reserve(_ context.Context, c reservation.Change) error { return v.store.write(c) }

const length = time.Minute

func lock(t *testing.T, write func(reservation.Change) error) (locker.Hold, error) {
	start := time.Now()
	a := NewAgent(&store{write: write}, func() algo.Instant { return algo.Instant(time.Since(start)) }, "test")
	t.Cleanup(func() { a.Close(fault.ErrClosed) })
	return a.Lock(t.Context(), "x", locker.Request{}, Lease{Length: length})
}

func TestLeaseCountsFromBeforeTheWrite(t *testing.T) {
	for _, pause := range []time.Duration{length / 4, 2 * length} {
		synctest.Test(t, func(t *testing.T) {
			var stored time.Time
			h, err := lock(t, func(reservation.Change) error {
				stored = time.Now()
				<-time.After(pause)
				pause = 0
				return nil
			})
			if err != nil || h.Err() != nil || h.Deadline().After(stored.Add(length)) {
				t.Fatalf("stored at %s, and got %v, %v", stored, h, err)
			}
		})
	}
}

func TestUnconfirmedRenewalExtendsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, err := lock(t, func(c reservation.Change) error {
			if c.Action == reservation.Renew {
				return fault.ErrNotesFull
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		<-time.After(length)
		if err := h.Err(); !errors.Is(err, fault.ErrLost) || !strings.Contains(err.Error(), "no room") {
			t.Errorf("after its lease, the hold has %v", err)
		}
	})
}

func TestHolderStopsBeforeTheRemoval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h locker.Hold
		var atRemoval error
		h, err := lock(t, func(c reservation.Change) error {
			if c.Action == reservation.Remove {
				atRemoval = h.Err()
			}
			return nil
		})
		if err != nil || h.Release() != nil || atRemoval == nil {
			t.Errorf("the hold had not ended when its reservation was removed: %v", err)
		}
	})
}

func TestFailedBeginIsTakenBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var last reservation.Action
		_, err := lock(t, func(c reservation.Change) error {
			last = c.Action
			return context.DeadlineExceeded
		})
		if err == nil || last != reservation.Remove {
			t.Errorf("got %v after action %d", err, last)
		}
	})
}
