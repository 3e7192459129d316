package apitest

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/holdkind"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// rivalRuns returns the error of the rival's call for the job with the key "1".
func (c closeCase) rivalRuns(lock string) error {
	m := c.rival.Mutex(lock).With(c.kind.Options()...)
	return m.Do(c.t.Context(), func(context.Context, conch.Token) error { return nil }, conch.Once("1"), conch.WithWait(time.Minute))
}

// reopen replaces a program that is closed.
func (c *closeCase) reopen() {
	if _, isPeer := c.program.(*conch.Peer); !isPeer {
		c.program = c.Client("a,c")
		return
	}
	c.program = c.Restart("a")
	c.Settle()
}

// Close comes at each moment of a start. A call that fails must leave the attempts to the rival.
func TestCloseDuringTheStartOfAJob(t *testing.T) {
	starts := map[string]func(ctx context.Context, a, b *conch.Mutex) (started bool, err error){
		"Do": func(ctx context.Context, a, _ *conch.Mutex) (started bool, err error) {
			err = a.Do(ctx, func(context.Context, conch.Token) error { started = true; return nil })
			return started, err
		},
		"Lead": func(ctx context.Context, a, _ *conch.Mutex) (started bool, err error) {
			err = a.Lead(ctx, func(context.Context, *conch.Hold) error { started = true; return nil })
			return started, err
		},
		"Lock": func(ctx context.Context, a, _ *conch.Mutex) (bool, error) {
			_, err := a.Lock(ctx)
			return err == nil, err
		},
		"TryLock": func(ctx context.Context, a, _ *conch.Mutex) (bool, error) {
			_, err := a.TryLock(ctx)
			return err == nil, err
		},
		"LockAll": func(ctx context.Context, a, b *conch.Mutex) (bool, error) {
			_, err := conch.LockAll(ctx, a, b)
			return err == nil, err
		},
	}
	for name, start := range starts {
		t.Run(name, func(t *testing.T) {
			whenClosing(t, func(t *testing.T, c closeCase) {
				if name == "Lead" && c.kind != holdkind.Plain {
					t.Skip("a leader has only plain holds")
				}
				if name != "Do" || c.kind != holdkind.Plain {
					longtest.Skip(t)
				}
				env.Open(c.Cluster).Delay(hop, hop)

				for after := hop / 2; ; after += 2 * hop {
					a := c.kind.Mutex(t, c.program, fmt.Sprint("a", after)).With(conch.Once("1"))
					b := c.kind.Mutex(t, c.program, fmt.Sprint("b", after)).With(conch.Once("1"))
					closed := make(chan error)
					time.AfterFunc(after, func() { closed <- c.program.Close() })
					started, err := start(t.Context(), a, b)
					if err := <-closed; err != nil {
						t.Fatalf("Close after %s: %v", after, err)
					}
					if started {
						return
					}

					if !errors.Is(err, conch.ErrClosed) {
						t.Fatalf("Close after %s: %v, want ErrClosed", after, err)
					}
					if err := errors.Join(c.rivalRuns(a.Name()), c.rivalRuns(b.Name())); err != nil {
						t.Fatalf("the rival, after a Close after %s: %v", after, err)
					}
					c.reopen()
				}
			})
		})
	}
}

// A program may have begun its job between Lock and Run, so the attempt stays used.
func TestCloseRefusesTheRunOfAJob(t *testing.T) {
	for name, hasRun := range map[string]bool{"first": false, "second": true} {
		t.Run(name, func(t *testing.T) {
			whenClosing(t, func(t *testing.T, c closeCase) {
				hold, err := c.kind.Mutex(t, c.program, "job").Lock(t.Context(), conch.Once("1"))
				if err != nil {
					t.Fatal(err)
				}
				refused := func(context.Context) error {
					c.closes(conch.ErrStillRunning, locker.CloseWait)
					wantClosed(t, "Run", hold.Run(t.Context(), func(context.Context) error { return errors.New("it was called") }))
					return nil
				}

				end := c.stuck()
				if hasRun {
					wantClosed(t, "the first Run", hold.Run(t.Context(), refused))
				} else {
					_ = refused(t.Context())
				}
				wantClosed(t, "Unlock", hold.Unlock())
				wantClosed(t, "Do", end())

				if err := c.rivalRuns("job"); !errors.Is(err, conch.ErrNoAttempts) {
					t.Errorf("the rival: %v, want ErrNoAttempts", err)
				}
			})
		})
	}
}

func TestCloseDuringTheRecordOfASuccess(t *testing.T) {
	whenClosing(t, func(t *testing.T, c closeCase) {
		env.Open(c.Cluster).Delay(hop, hop)
		result := c.do(func(context.Context, *conch.Hold) error { return nil }, conch.Once("1"))
		<-time.After(hop / 2)
		if len(result) != 0 {
			t.Fatal("Do has returned before Close")
		}

		c.closes(nil, 0)
		if err := <-result; err != nil {
			t.Errorf("Do: %v", err)
		}
		if err := c.rivalRuns("x"); !errors.Is(err, conch.ErrDone) {
			t.Errorf("the rival: %v, want ErrDone", err)
		}
	})
}

// A call that only waits for its lock is no reason for ErrStillRunning.
func TestCloseDoesNotWaitForWaiters(t *testing.T) {
	for name, outage := range map[string]bool{"connected": false, "outage": true} {
		t.Run(name, func(t *testing.T) {
			whenClosing(t, func(t *testing.T, c closeCase) {
				if _, err := c.rival.Mutex("x").Lock(t.Context()); err != nil {
					t.Fatal(err)
				}
				m, results := c.program.Mutex("x").With(c.kind.Options()...), make(chan error)
				if c.kind == holdkind.Step {
					m = c.program.Mutex("x").With(conch.Once("1")) // A step needs a reservation, so a job takes its place.
				}
				go func() { results <- m.Do(t.Context(), nil) }()
				go func() { results <- c.program.Lead(t.Context(), "x", nil) }()
				<-time.After(time.Second)
				if remote, ok := c.program.(*client.Client); ok && outage {
					c.CutClient(remote)
				} else if outage {
					c.Cut("a")
				}

				if err := c.program.Close(); errors.Is(err, conch.ErrStillRunning) {
					t.Errorf("Close: %v", err)
				}
				wantClosed(t, "a waiter", <-results)
				wantClosed(t, "a waiter", <-results)
			})
		})
	}
}
