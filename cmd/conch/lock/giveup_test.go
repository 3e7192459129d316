package lock

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/testkit/holdkind"
)

// waitAsHold does what conch hold x --once k does until it would print its first line.
func waitAsHold(t *testing.T, from conch.Locks, kind holdkind.Kind, in *programInput, flags ...string) error {
	t.Helper()
	p, err := parse(t.Context(), io.Discard, "x", slices.Concat(kind.Flags(), flags, []string{"--once", "k"}))
	if err != nil {
		return err
	}

	kind.Mutex(t, from, "x")
	w := holdWork{contender: p.contend(from), input: in}
	_, err = w.acquire(t.Context())
	return err
}

// expectAttemptLeft does the job of waitAsHold, and fails unless the lock is free and an attempt is left.
func expectAttemptLeft(t *testing.T, from conch.Locks, kind holdkind.Kind) {
	t.Helper()
	succeed := func(context.Context, conch.Token) error { return nil }
	if err := kind.Mutex(t, from, "x").Do(t.Context(), succeed, conch.Once("k"), conch.WithWait(time.Second)); err != nil {
		t.Errorf("the next caller cannot do the job: %v", err)
	}
}

// The lock becomes free right after the program has given up.
func TestHoldStopsWaitingForAJobAtOnce(t *testing.T) {
	t.Parallel()
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		c := kind.Cluster(t, 3)
		first, err := kind.Mutex(t, c.Client("a"), "x").Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		input, program := io.Pipe()
		ended := make(chan error, 1)
		go func() { ended <- waitAsHold(t, c.Client("b"), kind, watchInput(input)) }()
		<-time.After(time.Second)

		if err := program.Close(); err != nil {
			t.Fatal(err)
		}
		<-time.After(orphanTime / 4)
		if len(ended) == 0 {
			t.Error("it still waits")
		}
		if err := first.Unlock(); err != nil {
			t.Fatal(err)
		}
		if err := <-ended; !errors.Is(err, errInputClosed) {
			t.Errorf("got %v, want %v", err, errInputClosed)
		}
		expectAttemptLeft(t, c.Client("c"), kind)
	})
}

// lateClose is an input that closes after the first look at it. Its cancellation always comes too late.
type lateClose struct {
	context.Context
	looks int
}

func (c *lateClose) Err() error {
	c.looks++
	if c.looks == 1 {
		return nil
	}
	return context.Canceled
}

func TestHoldLooksAtItsInputAfterTheGrant(t *testing.T) {
	t.Parallel()
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		c := kind.Cluster(t, 3)
		in := &programInput{closed: &lateClose{Context: context.Background()}}
		if err := waitAsHold(t, c.Client("a"), kind, in); !errors.Is(err, errInputClosed) {
			t.Errorf("got %v, want %v", err, errInputClosed)
		}
		expectAttemptLeft(t, c.Client("b"), kind)
	})
}

// An input that is closed from the start begins no run, but still hears that the job is done.
func TestHoldWithClosedInputOnlyChecksAJob(t *testing.T) {
	t.Parallel()
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		c, in := kind.Cluster(t, 3), watchInput(strings.NewReader(""))
		synctest.Wait()
		if err := waitAsHold(t, c.Client("a"), kind, in); !errors.Is(err, errInputClosed) {
			t.Errorf("got %v, want %v", err, errInputClosed)
		}
		if list, err := c.Peer("a").Jobs(t.Context(), "x"); err != nil || len(list.Jobs) > 0 {
			t.Errorf("the jobs are %+v, %v; want no record", list.Jobs, err)
		}

		expectAttemptLeft(t, c.Client("b"), kind)
		if err := waitAsHold(t, c.Client("a"), kind, in); !errors.Is(err, conch.ErrDone) {
			t.Errorf("after a success: got %v, want ErrDone", err)
		}
	})
}

func TestHoldWithClosedInputAndOtherLocksUsesNoAttempt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		kind := holdkind.Plain // The other kinds refuse --and.
		c, in := kind.Cluster(t, 3), watchInput(strings.NewReader(""))
		synctest.Wait()
		if err := waitAsHold(t, c.Client("a"), kind, in, "--and", "y"); !errors.Is(err, errInputClosed) {
			t.Errorf("got %v, want %v", err, errInputClosed)
		}
		expectAttemptLeft(t, c.Client("b"), kind)
	})
}
