package lease_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/hold/lease"
)

const (
	deadline = algo.Instant(5 * time.Second)
	margin   = algo.Duration(100 * time.Millisecond)
)

var errNotRenewed = errors.New("not renewed")

type hold struct{ lease.Lease }

func (*hold) NotRenewed(algo.Instant) error { return errNotRenewed }

func start(g *lease.Guard) *hold {
	h := new(hold)
	g.Init(&h.Lease, h, nil)
	h.Extend(deadline, margin, 0)
	return h
}

// A lease expires at its deadline however it has ended, unless it was dropped.
func TestStates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, wake := time.Now(), make(chan struct{}, 1)
		now := func() algo.Instant { return algo.Instant(time.Since(began)) }
		g := lease.NewGuard(now, wake)
		running, ended, dropped := start(g), start(g), start(g)
		forced := errors.New("forced")
		ended.End(forced)
		if err := dropped.Drop(context.Canceled); err != nil {
			t.Errorf("Drop of a running lease returns %v", err)
		}
		<-running.Context().Done()
		if left := deadline.Sub(now()); left != margin {
			t.Errorf("the context ends %s before the deadline", time.Duration(left))
		}
		<-wake
		if expired := g.Expired(now()); now() != deadline || len(expired) != 2 {
			t.Errorf("%d leases expire after %s", len(expired), time.Since(began))
		}
		if err := ended.Drop(context.Canceled); !errors.Is(err, forced) {
			t.Errorf("Drop returns %v, want the first cause", err)
		}
	})
}

// After a suspend, every call finds the lease ended although no timer has fired.
func TestSuspend(t *testing.T) {
	for name, ended := range map[string]func(*hold) bool{
		"Err":     func(h *hold) bool { return errors.Is(h.Err(), errNotRenewed) },
		"Context": func(h *hold) bool { return h.Context().Err() != nil },
		"Extend":  func(h *hold) bool { return !h.Extend(2*deadline, margin, deadline) },
		"Tie": func(h *hold) (called bool) {
			h.Tie(func(error) { called = true })
			return called
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			var now algo.Instant
			h := start(lease.NewGuard(func() algo.Instant { return now }, nil))
			if now = deadline; !ended(h) {
				t.Errorf("%s finds a running lease", name)
			}
		})
	}
}

func TestTie(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := start(lease.NewGuard(func() algo.Instant { return 0 }, nil))
		var cause error
		h.Tie(func(err error) { cause = err })
		h.Tie(func(error) { t.Error("an untied function is called") })()
		if h.End(errNotRenewed); !errors.Is(cause, errNotRenewed) {
			t.Errorf("when End returns, the tied function has seen %v", cause)
		}
	})
}

func TestRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := start(lease.NewGuard(func() algo.Instant { return 0 }, nil))
		for _, next := range []algo.Instant{deadline, 2 * deadline, 2 * deadline, 3 * deadline} {
			renewed, changes, closed := h.Renewed(), next != h.Until(), false
			h.Extend(next, margin, 0)
			select {
			case <-renewed:
				closed = true
			default:
			}
			if closed != changes {
				t.Errorf("the deadline has changed: %t; the channel is closed: %t", changes, closed)
			}
		}
	})
}
