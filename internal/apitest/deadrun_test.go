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
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/testkit/holdkind"
	"github.com/conchlock/conch/view"
)

// endOnOneDisk begins a run at peer a, and lets its end reach only the disk of a, which then crashes.
// It returns a plain hold at b, so the lock's token has a memo in which the run has no result.
func endOnOneDisk(t *testing.T, c *conchtest.Cluster, end func(*conch.Hold, context.Context) error) *conch.Hold {
	t.Helper()
	run, err := c.Peer("a").Mutex("job").Lock(t.Context(), conch.Once("k"))
	if err != nil {
		t.Fatal(err)
	}

	c.Cut("a")
	soon, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if end(run, soon) == nil {
		t.Fatal("the end of a run was recorded without a majority")
	}
	c.Crash("a")
	c.Heal("a")

	plain, err := c.Peer("b").Mutex("job").Lock(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return plain
}

func giveBack(h *conch.Hold, ctx context.Context) error { return h.Fail(ctx, fault.ErrNotStarted) }

// startAfter starts the job as the successor of a hold, so that the lock's token lives on.
func startAfter(t *testing.T, plain *conch.Hold, m *conch.Mutex, options ...conch.Option) (runs int, err error) {
	t.Helper()
	result := make(chan error)
	go func() {
		result <- m.With(conch.Once("k")).With(options...).Do(t.Context(), func(context.Context, conch.Token) error {
			runs++
			return nil
		})
	}()

	synctest.Wait()
	if err := plain.Unlock(); err != nil {
		t.Error(err)
	}
	err = <-result
	return runs, err
}

func TestStartFindsTheEndOfARunOnOneDisk(t *testing.T) {
	for _, e := range []struct {
		what string
		end  func(*conch.Hold, context.Context) error
		runs int
		err  error
	}{
		{"an attempt that was given back", giveBack, 1, nil},
		{"a success", (*conch.Hold).Complete, 0, conch.ErrDone},
		{"a failure", func(h *conch.Hold, ctx context.Context) error { return h.Fail(ctx, errors.New("broken")) }, 0, conch.ErrNoAttempts},
	} {
		for _, options := range [][]conch.Option{nil, {conch.WithLease(holdkind.Length)}} {
			for _, embedded := range []bool{true, false} {
				t.Run(fmt.Sprintf("%s/lease=%t/embedded=%t", e.what, options != nil, embedded), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						c := holdkind.Lease.Cluster(t, 3)
						plain := endOnOneDisk(t, c, e.end)
						c.Restart("a")
						c.Settle()

						var locks conch.Locks = c.Peer("b")
						if !embedded {
							locks = c.Client("b")
						}
						if runs, err := startAfter(t, plain, locks.Mutex("job"), options...); runs != e.runs || !errors.Is(err, e.err) {
							t.Errorf("the next start has %d runs and %v, want %d and %v", runs, err, e.runs, e.err)
						}
					})
				})
			}
		}
	}
}

func TestStartKeepsASuccessThatItCannotSee(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.New(t, 3)
		plain := endOnOneDisk(t, c, (*conch.Hold).Complete)
		if runs, err := startAfter(t, plain, c.Peer("b").Mutex("job")); runs != 0 || !errors.Is(err, conch.ErrNoAttempts) {
			t.Errorf("the next start has %d runs and %v", runs, err)
		}

		c.Restart("a")
		c.Settle()
		list, err := c.Peer("b").Jobs(t.Context(), "job")
		if err != nil || len(list.Jobs) != 1 || list.Jobs[0].State != view.JobOK {
			t.Errorf("with all voters, the list is %+v, %v", list, err)
		}
	})
}
