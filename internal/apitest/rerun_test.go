package apitest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/jobs/period"
)

// A job does not wait for the rerun that has started its program. When that rerun has ended, the
// environment has no effect.
func TestJobInsideRerun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.New(t, 3)
		hold := func() *conch.Hold {
			h, err := c.Peer("a").Mutex("x").Lock(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			return h
		}
		for _, inner := range []conch.Locks{c.Peer("b"), c.Client("b")} {
			job, rerun := inner.Mutex("x").With(conch.Once("k")), hold()
			t.Setenv(period.RerunEnv, fmt.Sprint(rerun.Token(), " x"))
			if _, err := job.TryLock(t.Context()); !errors.Is(err, conch.ErrSelfDeadlock) || errors.Is(err, conch.ErrNotAcquired) {
				t.Fatalf("TryLock inside the rerun: %v", err)
			}
			if _, err := job.Lock(t.Context()); !errors.Is(err, conch.ErrSelfDeadlock) {
				t.Errorf("Lock inside the rerun: %v", err)
			}
			ended, later := rerun.Unlock(), hold()
			if _, err := job.TryLock(t.Context()); !errors.Is(err, conch.ErrTaken) {
				t.Errorf("TryLock during a later hold: %v", err)
			}
			if err := errors.Join(ended, later.Unlock()); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// The lock of a job is never "taken" for the job's own function or program.
func TestLockInsideJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.New(t, 3)
		refused := func(_ any, err error) {
			t.Helper()
			if !errors.Is(err, conch.ErrSelfDeadlock) || errors.Is(err, conch.ErrNotAcquired) {
				t.Errorf("got %v", err)
			}
		}
		job, inner := c.Peer("a").Mutex("x y"), c.Client("b").Mutex("x y")
		err := job.Do(t.Context(), func(ctx context.Context, token conch.Token) error {
			refused(job.TryLock(ctx))
			t.Setenv(period.JobsEnv, fmt.Sprintf("%d %d x y\n1 1 z", os.Getpid(), token)) // No process is its own ancestor.
			refused(inner.TryLock(t.Context()))
			short, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if _, err := inner.Lock(short); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("a process that has left the job does not wait: %v", err)
			}
			if runtime.GOOS != "windows" { // There, only conch lock can put a process into a job.
				t.Setenv(period.JobsEnv, fmt.Sprintf("%d %d x y", os.Getppid(), token))
				refused(inner.Lock(t.Context()))
				refused(conch.LockAll(t.Context(), inner))
				c.Cut("b") // The view has no holder.
				refused(inner.TryLock(t.Context()))
			}
			return nil
		}, conch.Once("k"))
		if err != nil || !runs(t, c.Peer("a"), "x y", "after the job") {
			t.Error(err)
		}
	})
}

// The job around a program may hold a lock with the same name in another cluster.
func TestLockInsideJobOfAnotherCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.New(t, 3)
		err := c.Peer("a").Mutex("x").Do(t.Context(), func(_ context.Context, token conch.Token) error {
			t.Setenv(period.JobsEnv, fmt.Sprintf("%d %d x", os.Getppid(), token+1))
			_, err := c.Client("b").Mutex("x").TryLock(t.Context())
			return err
		})
		if !errors.Is(err, conch.ErrTaken) {
			t.Errorf("got %v", err)
		}
	})
}
