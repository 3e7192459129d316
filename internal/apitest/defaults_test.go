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
	"github.com/conchlock/conch/view"
)

// jobOf returns the summary of a lock's job.
func jobOf(t *testing.T, at *conch.Peer, lock string) *view.Job {
	t.Helper()
	history, err := at.History(t.Context(), lock)
	if err != nil || history.Job == nil {
		t.Fatalf("the history of %s is %+v: %v", lock, history, err)
	}
	return history.Job
}

// A run without a success may have done its work, so only a rerun repeats it.
func TestOneAttemptByDefault(t *testing.T) {
	t.Parallel()
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		c := kind.Cluster(t, 3)
		for name, key := range map[string]conch.Option{
			"once":     conch.Once("2026-12"),
			"every":    conch.Every(24*time.Hour, 0),
			"schedule": conch.Schedule("0 3 * * *", ""),
		} {
			runs := 0
			fail := func(context.Context, conch.Token) error { runs++; return exitError(1) }
			if err := kind.Mutex(t, c.Peer("a"), name).Do(t.Context(), fail, key); !errors.Is(err, exitError(1)) {
				t.Fatalf("%s: the first run: %v", name, err)
			}

			other := kind.Mutex(t, c.Client("b"), name).With(key)
			err := other.Do(t.Context(), fail)
			if !errors.Is(err, conch.ErrNoAttempts) || runs != 1 {
				t.Fatalf("%s: got %v after %d runs", name, err, runs)
			}
			if text := err.Error(); !strings.Contains(text, "conch.Rerun()") || !strings.Contains(text, "conch.WithAttempts") {
				t.Errorf("%s: the error names no way out: %v", name, err)
			}

			if err := other.Do(t.Context(), fail, conch.WithAttempts(2)); !errors.Is(err, exitError(1)) {
				t.Errorf("%s: with a higher limit: %v", name, err)
			}
			if err := other.Do(t.Context(), succeed, conch.Rerun()); err != nil {
				t.Errorf("%s: the rerun: %v", name, err)
			}
		}
	})
}

func TestRunOfDeadMachineIsNotRepeated(t *testing.T) {
	t.Parallel()
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		c := kind.Cluster(t, 3)
		holdOf(t, kind.Mutex(t, c.Peer("a"), "x"), conch.Once("k"))
		c.Crash("a")

		err := kind.Mutex(t, c.Client("b"), "x").Do(t.Context(), succeed, conch.Once("k"))
		if !errors.Is(err, conch.ErrNoAttempts) {
			t.Errorf("the next caller gets %v", err)
		}
	})
}

func TestForgettingAFailedKeyEndsOnlyItsAlarm(t *testing.T) {
	t.Parallel()
	for _, keys := range [][]string{{"done", "failed"}, {"failed", "done"}} {
		synctest.Test(t, func(t *testing.T) {
			peer := conchtest.New(t, 1).Peer("a")
			results := map[string]error{"failed": exitError(1)}
			for _, key := range keys {
				err := peer.Mutex("x").Do(t.Context(), func(context.Context, conch.Token) error { return results[key] }, conch.Once(key))
				if !errors.Is(err, results[key]) {
					t.Fatal(err)
				}
			}
			if state := jobOf(t, peer, "x").State; state != view.JobFailed {
				t.Errorf("%q: the job is %s", keys, state)
			}

			if _, err := peer.Forget(t.Context(), "x", 0, "failed", conch.Request{By: "a test"}); err != nil {
				t.Fatal(err)
			}
			if state := jobOf(t, peer, "x").State; state != view.JobOK {
				t.Errorf("%q: the job is %s without the failed key", keys, state)
			}
			if err := peer.Mutex("x").Do(t.Context(), succeed, conch.Once("done")); !errors.Is(err, conch.ErrDone) {
				t.Errorf("%q: the finished key gives %v", keys, err)
			}
		})
	}
}

func TestErrorTextStaysInTheProgram(t *testing.T) {
	t.Parallel()
	secret := fmt.Errorf("postgresql://shop:hunter2@db/shop: %w", exitError(3))
	type call struct {
		hold *conch.Hold
		stop context.CancelCauseFunc
	}
	for name, c := range map[string]struct {
		work     func(call) error
		returned error
		stored   string
		exitCode int
	}{
		"an error": {
			func(call) error { return secret },
			secret, "its function has returned an error; see the program's log", 3,
		},
		"the cause of a stop": {
			func(c call) error { c.stop(secret); return nil },
			secret, "the run was told to stop: context canceled", 3,
		},
		"Fail before an error": {
			func(c call) error {
				return errors.Join(c.hold.Fail(c.hold.Context(), errors.New("no invoices")), secret)
			},
			secret, "no invoices", 0,
		},
		"Fail alone": {
			func(c call) error { return c.hold.Fail(c.hold.Context(), errors.New("no invoices")) },
			nil, "no invoices", 0,
		},
		"a Fail that stores nothing": {
			func(c call) error { return failInVain(c.hold) },
			nil, "no invoices", 0,
		},
		"Complete after Fail": {
			func(c call) error {
				return errors.Join(c.hold.Fail(c.hold.Context(), errors.New("no invoices")), completeInVain(c.hold))
			},
			nil, "no invoices", 0,
		},
		"Complete after a Fail that stores nothing": {
			func(c call) error { return errors.Join(failInVain(c.hold), completeInVain(c.hold)) },
			nil, "no invoices", 0,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				cluster := conchtest.New(t, 1)
				ctx, stop := context.WithCancelCause(t.Context())
				defer stop(nil)

				work := func(_ context.Context, h *conch.Hold) error { return c.work(call{h, stop}) }
				if err := cluster.Client("a").Mutex("x").DoHold(ctx, work, conch.Once("k")); !errors.Is(err, c.returned) {
					t.Errorf("the caller gets %v, want %v", err, c.returned)
				}

				job := jobOf(t, cluster.Peer("a"), "x")
				if job.Success != nil || job.Failure == nil {
					t.Fatalf("the run has not failed: %+v", job)
				}
				if f := job.Failure; f.Error != c.stored || f.ExitCode != c.exitCode {
					t.Errorf("the record has %q and the exit code %d", f.Error, f.ExitCode)
				}
			})
		})
	}
}

// failInVain calls Fail with a context that has ended, and returns an error unless that call fails.
func failInVain(h *conch.Hold) error {
	ended, cancel := context.WithCancel(h.Context())
	cancel()
	err := h.Fail(ended, errors.New("no invoices"))
	if err == nil {
		return errors.New("the failure is stored although the context has ended")
	}
	return nil
}

// completeInVain calls Complete, and returns an error unless that call fails.
func completeInVain(h *conch.Hold) error {
	err := h.Complete(h.Context())
	if err == nil {
		return errors.New("a failed run is completed")
	}
	return nil
}
