package apitest

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/holdkind"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// hop is how long a message between two peers takes in these tests.
const hop = 10 * time.Millisecond

func (c kindCluster) atMostOnce(at conch.Locks, lock string) *conch.Mutex {
	return c.mutex(at, lock).With(conch.Once("1"), conch.WithAttempts(1), conch.WithWarnings(func(string) {}))
}

// wantOneAttempt checks that a job runs once more, and not twice.
func (c kindCluster) wantOneAttempt(job *conch.Mutex) {
	c.t.Helper()
	for _, want := range []error{exitError(2), conch.ErrNoAttempts} {
		if err := job.Do(c.t.Context(), fail); !errors.Is(err, want) {
			c.t.Fatalf("got %v, want %v", err, want)
		}
	}
}

// The caller gives up at each moment of a start.
func TestFailedStartGivesItsAttemptBack(t *testing.T) {
	type unlocker interface{ Unlock() error }
	starts := map[string]func(context.Context, *conch.Mutex, *conch.Mutex) (unlocker, error){
		"Lock":    func(ctx context.Context, a, _ *conch.Mutex) (unlocker, error) { return a.Lock(ctx) },
		"TryLock": func(ctx context.Context, a, _ *conch.Mutex) (unlocker, error) { return a.TryLock(ctx) },
		"LockAll": func(ctx context.Context, a, b *conch.Mutex) (unlocker, error) { return conch.LockAll(ctx, a, b) },
	}
	withKinds(t, func(t *testing.T, c kindCluster, k editor) {
		if c.kind != holdkind.Plain {
			longtest.Skip(t)
		}
		env.Open(c.Cluster).Delay(hop, hop)
		for name, start := range starts {
			var last error
			for wait := hop / 2; ; wait += longtest.Pick(2*hop, 2*hop, hop) {
				a, b := c.atMostOnce(k, fmt.Sprint(name, wait, "a")), c.atMostOnce(k, fmt.Sprint(name, wait, "b"))
				ctx, cancel := context.WithTimeout(t.Context(), wait)
				hold, err := start(ctx, a, b)
				if cancel(); err == nil {
					_ = hold.Unlock() // Work may have started, so the attempt stays used.
					wantSkip(t, a, "1", conch.ErrNoAttempts)
					break
				}
				last = err
				if c.wantOneAttempt(a); name == "LockAll" {
					c.wantOneAttempt(b)
				}
			}
			if !errors.Is(last, conch.ErrNoRecord) {
				t.Errorf("%s was never stopped while it recorded its start: %v", name, last)
			}
		}
	})
}

// The voters fail at each moment of a start. Giving the attempt back delays the caller only briefly, and
// never frees the attempt of an earlier run.
func TestFailedStartWithoutVoters(t *testing.T) {
	longtest.Skip(t)
	withKinds(t, func(t *testing.T, c kindCluster, k editor) {
		world := env.Open(c.Cluster)
		world.Delay(hop, hop)
		for name, breaks := range map[string]func(voter string, broken bool){
			"full": world.SetFull,
			"cut": func(voter string, broken bool) {
				for _, other := range []string{"a", "d"} {
					world.SetCut(voter, other, broken)
				}
			},
		} {
			set := func(broken bool) { breaks("b", broken); breaks("c", broken) }
			for after, ran := hop/2, false; !ran; after += longtest.Pick(4*hop, 4*hop, hop) {
				job := c.atMostOnce(k, fmt.Sprint(name, after)).With(conch.WithAttempts(2))
				runs := 0
				work := func(context.Context, conch.Token) error { runs++; return exitError(2) }
				_ = job.Do(t.Context(), work) // The runs are counted.
				fault, began := time.AfterFunc(after, func() { set(true) }), time.Now()
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				err := job.Do(ctx, work)
				cancel()
				fault.Stop()
				if ran = runs == 2; !ran && time.Since(began) > 22*time.Second { // Releasing a long lease takes 15 of them.
					t.Errorf("%s: the start took %s: %v", job.Name(), time.Since(began), err)
				}
				set(false)
				<-time.After(10 * time.Second)
				_ = job.Do(t.Context(), work)
				if err := job.Do(t.Context(), work); runs > 2 || !errors.Is(err, conch.ErrNoAttempts) {
					t.Fatalf("%s has run %d times: %v", job.Name(), runs, err)
				}
			}
		}
	})
}
