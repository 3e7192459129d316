package apitest

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/text/leadend"
	"github.com/conchlock/conch/view"
)

func TestHistoryKnowsWhetherALeadersFunctionFailed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster, errSecret := conchtest.New(t, 3), errors.New("password")
		remote := cluster.Client("a")
		for name, c := range map[string]struct {
			work   func(lock string, stop func()) error
			failed bool
		}{
			"error":    {func(string, func()) error { return errSecret }, true},
			"panic":    {func(string, func()) error { panic(errSecret) }, true},
			"late":     {func(string, func()) error { time.Sleep(time.Minute); return errSecret }, true},
			"done":     {func(string, func()) error { return nil }, false},
			"gives-up": {func(string, func()) error { return fmt.Errorf("resigned: %w", context.Canceled) }, false},
			"stopped":  {func(_ string, stop func()) error { stop(); return errSecret }, false},
			"asked": {func(lock string, _ func()) error {
				synctest.Sleep(time.Second)
				if _, err := remote.AskHolder(t.Context(), lock, conch.Request{By: "operator"}); err != nil {
					t.Error(err)
				}
				synctest.Sleep(time.Second)
				return errSecret
			}, false},
		} {
			for through, locks := range map[string]conch.Locks{"peer": cluster.Peer("b"), "client": remote} {
				lock := through + "/" + name
				func() {
					ctx, stop := context.WithCancel(t.Context())
					defer stop()
					defer func() { _ = recover() }()
					_ = locks.Mutex(lock).Lead(ctx, func(context.Context, *conch.Hold) error { return c.work(lock, stop) })
				}()

				past, err := remote.Holds(t.Context(), view.HoldsQuery{Lock: lock})
				if err != nil || len(past.Holds) != 1 {
					t.Fatalf("%s: %+v, %v", lock, past, err)
				}
				want := "released"
				if c.failed {
					want += ": " + leadend.FunctionFailed
				}
				if got := past.Holds[0].Explain(); got != want {
					t.Errorf("%s has ended with %q, want %q", lock, got, want)
				}
			}
		}
	})
}

// Otherwise each death of a replica that polls would begin a new round, and one deployment would raise an alarm.
func TestPollingLeaderIsACandidateFromItsStart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.New(t, 3)
		remote := cluster.Client("a")
		for lock, locks := range map[string]conch.Locks{"peer": cluster.Peer("b"), "client": remote} {
			old, err := cluster.Peer("c").Mutex(lock).Lock(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			for range 10 {
				if _, err := locks.Mutex(lock).TryLock(t.Context(), conch.AsLeader()); !errors.Is(err, conch.ErrTaken) {
					t.Fatalf("%s: a poll returns %v", lock, err)
				}
				synctest.Sleep(2 * time.Second)
			}
			if err := old.Unlock(); err != nil {
				t.Fatal(err)
			}
			synctest.Sleep(time.Second)

			lead, err := locks.Mutex(lock).TryLock(t.Context(), conch.AsLeader())
			if err != nil || lead.Unlock() != nil {
				t.Fatalf("%s: %v", lock, err)
			}
			past, err := remote.Holds(t.Context(), view.HoldsQuery{Lock: lock, Leaders: true})
			if err != nil || len(past.Holds) != 1 {
				t.Fatalf("%s: %+v, %v", lock, past, err)
			}
			if h := past.Holds[0]; h.Asked.IsZero() || h.Start.Sub(h.Asked) < 20*time.Second {
				t.Errorf("%s: the lead has begun at %v, and its candidacy at %v", lock, h.Start, h.Asked)
			}
		}
	})
}
