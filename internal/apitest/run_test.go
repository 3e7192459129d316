package apitest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/testkit/holdkind"
)

func succeed(context.Context, conch.Token) error { return nil }

func TestToldToStop(t *testing.T) {
	t.Parallel()
	k := newKeeper()
	stopped := func(then func(*conch.Hold) error) error {
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		return k.mutex().DoHold(ctx, func(_ context.Context, h *conch.Hold) error { stop(); return then(h) }, conch.Once("k"), conch.WithAttempts(2))
	}
	if err := stopped(func(*conch.Hold) error { return nil }); !errors.Is(err, context.Canceled) {
		t.Errorf("a run that returns nil when it is told to stop: %v", err)
	}
	if j := k.memo.Job("x", 0, time.Now()); !j.Failing || !strings.Contains(j.Failure.Error, "told to stop") {
		t.Errorf("its record: %+v", j)
	}
	if err := stopped(func(h *conch.Hold) error { return h.Complete(t.Context()) }); err != nil {
		t.Errorf("a run that says that it is complete: %v", err)
	}
	if err := k.mutex().Do(t.Context(), succeed, conch.Once("k")); !errors.Is(err, conch.ErrDone) {
		t.Errorf("after that: %v", err)
	}
}

type exitError int

func (e exitError) Error() string { return "it has failed" }
func (e exitError) ExitCode() int { return int(e) }

func TestRecordCannotBeKept(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := newKeeper()
		for _, result := range []error{fmt.Errorf("%999s: %w", "", exitError(3)), nil} {
			k.full = false
			err := k.mutex().Do(t.Context(), func(context.Context, conch.Token) error { k.full = true; return result }, conch.Once("k"), conch.WithAttempts(2))
			if j := k.memo.Job("x", 0, time.Now()); !errors.Is(err, result) || j.Failure.ExitCode != 3 || j.Failing != (result != nil) {
				t.Errorf("the store fills during the run: %v, %+v", err, j)
			}
		}
		m := k.mutex().With(conch.Once("next"))
		for _, want := range []error{conch.ErrNotesFull, context.DeadlineExceeded} {
			_, locked := m.Lock(t.Context())
			_, tried := m.TryLock(t.Context())
			_, all := conch.LockAll(t.Context(), m)
			for _, err := range []error{locked, tried, all} {
				if !errors.Is(err, conch.ErrNoRecord) || !errors.Is(err, want) {
					t.Fatalf("got %v, want %v", err, want)
				}
			}
			k.stalls = true
		}
		k.full, k.stalls = false, false
		err := m.Do(t.Context(), func(context.Context, conch.Token) error { k.stalls = true; return nil })
		if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "may count as failed") {
			t.Errorf("the disks stall during the run: %v", err)
		}
	})
}

// A run whose peer has crashed is repeated with a warning if an attempt is left, at a peer and through a client.
func TestRunWithoutResult(t *testing.T) {
	t.Parallel()
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		c := kind.Cluster(t, 3)
		var warnings []string
		options := []conch.Option{conch.Each(conch.Week, "Europe/Berlin", 0), conch.WithAttempts(2), conch.WithWarnings(func(w string) { warnings = append(warnings, w) })}
		first, err := kind.Mutex(t, c.Peer("a"), "x").Lock(t.Context(), options[0])
		if err != nil || first.Key() != "1999-12-27T00:00/week/Europe/Berlin" || first.Unfinished() {
			t.Fatal(first, err)
		}
		c.Crash("a")
		err = kind.Mutex(t, c.Client("b"), "x").DoHold(t.Context(), func(_ context.Context, h *conch.Hold) error {
			if !h.Unfinished() {
				t.Error("the second run does not know of the first")
			}
			return nil
		}, options...)
		if err != nil {
			t.Fatal(err)
		}
		err = kind.Mutex(t, c.Peer("c"), "x").With(conch.WithProgram("vacuum")).Do(t.Context(), succeed, options...)
		if !errors.Is(err, conch.ErrDone) || len(warnings) != 2 || !strings.Contains(warnings[0], "left no result") || !strings.Contains(warnings[1], "another program") {
			t.Errorf("%v, with the warnings %q", err, warnings)
		}
	})
}

// A run that does not get all its locks has not begun.
func TestRunBeginsWithAllLocks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k, peer := newKeeper(), conchtest.New(t, 1).Peer("a")
		if _, err := peer.Mutex("y").Lock(t.Context()); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := conch.LockAll(ctx, k.mutex().With(conch.Once("k")), peer.Mutex("y")); err == nil || k.memo.IsJob() {
			t.Errorf("%v, with the record %v", err, k.memo.Message())
		}
	})
}
