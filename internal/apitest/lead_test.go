package apitest

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/view"
)

// A leader that loses the lead is told, becomes a candidate again, and leads anew only when
// its function has returned.
func TestLeadAfterLoss(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k, times, inside := newKeeper(), 0, false
		resigned := errors.New("resigned")
		err := k.mutex().Lead(t.Context(), func(ctx context.Context, hold *conch.Hold) error {
			if inside {
				t.Error("it leads twice")
			}
			inside = true
			defer func() { inside = false }()
			if times++; times == 3 {
				return resigned
			}
			k.lose()
			<-ctx.Done()
			if !errors.Is(context.Cause(ctx), conch.ErrLost) {
				t.Errorf("the context has ended: %v", context.Cause(ctx))
			}
			return ctx.Err()
		})
		if !errors.Is(err, resigned) || times != 3 {
			t.Errorf("after %d times: %v", times, err)
		}
		if len(k.turn) != 0 {
			t.Error("the lead was not given up")
		}
	})
}

// The lead is given up when the function has returned, and not when the context ends.
func TestLeadEndsWithContext(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := newKeeper()
		ctx, cancel := context.WithCancel(t.Context())
		returned := false
		go k.mutex().Lead(ctx, func(ctx context.Context, hold *conch.Hold) error {
			cancel()
			<-time.After(time.Hour) // a waiter that could get in would be in
			returned = true
			return nil
		})
		synctest.Wait() // it leads
		hold, err := k.mutex().Lock(t.Context())
		if err != nil || !returned {
			t.Errorf("somebody else leads while the function runs: %v", err)
		}
		if err := k.mutex().Lead(ctx, nil); !errors.Is(err, context.Canceled) {
			t.Errorf("a candidate whose context has ended: %v", err)
		}
		hold.Unlock()
	})
}

func TestLeadInsideLead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		m := newKeeper().mutex()
		err := m.Lead(ctx, func(ctx context.Context, _ *conch.Hold) error { return m.Lead(ctx, nil) })
		if err == nil || !strings.Contains(err.Error(), "wait for itself") {
			t.Errorf("got %v", err)
		}
	})
}

// A panic gives the lead up, and goes on.
func TestLeadPanics(t *testing.T) {
	t.Parallel()
	k := newKeeper()
	defer func() {
		if recover() != "a mistake" || len(k.turn) != 0 {
			t.Errorf("the panic is gone, or the lead is kept")
		}
	}()
	k.mutex().Lead(t.Context(), func(context.Context, *conch.Hold) error { panic("a mistake") })
}

// A hundred candidates lead one after the other.
func TestManyCandidates(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		peers := cluster(t, 3, "")
		var candidates sync.WaitGroup
		var leaders, times atomic.Int32
		for i := range 100 {
			candidates.Go(func() {
				err := peers[i%3].Lead(t.Context(), "x", func(context.Context, *conch.Hold) error {
					if n := leaders.Add(1); n != 1 {
						t.Errorf("%d lead", n)
					}
					times.Add(1)
					leaders.Add(-1)
					return nil
				})
				if err != nil {
					t.Error(err)
				}
			})
		}
		if candidates.Wait(); times.Load() != 100 {
			t.Errorf("%d of 100 have led", times.Load())
		}
	})
}

// Every peer knows who leads, and hears of the next leader.
func TestLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		peers := cluster(t, 2, "")
		if _, err := peers[1].Leader(t.Context(), "x"); !errors.Is(err, conch.ErrNotHeld) {
			t.Errorf("the leader while nobody leads: %v", err)
		}
		if _, err := peers[1].Leader(t.Context(), ""); err == nil {
			t.Error("no name leads")
		}
		found := errors.New("found")
		err := peers[0].Lead(t.Context(), "x", func(context.Context, *conch.Hold) error {
			err := peers[1].WatchLeader(t.Context(), "x", func(h view.Holder) error {
				if h.Peer == "a" && h.Label == "the first" {
					return found
				}
				return nil
			})
			h, lead := peers[1].Leader(t.Context(), "x")
			if lead != nil || h.Peer != "a" {
				t.Errorf("the leader is %+v, %v", h, lead)
			}
			return err
		}, conch.WithLabel("the first"))
		if !errors.Is(err, found) {
			t.Error(err)
		}
	})
}
