package apitest

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/testkit/holdkind"
	"github.com/conchlock/conch/view"
)

// closeCase is a program that closes its peer or its client, and a rival at another peer.
type closeCase struct {
	*conchtest.Cluster
	t              *testing.T
	kind           holdkind.Kind
	program, rival conch.Locks
}

// whenClosing runs a test with a peer and with a client, for each kind of hold.
func whenClosing(t *testing.T, test func(t *testing.T, c closeCase)) {
	for name, open := range map[string]func(*conchtest.Cluster) conch.Locks{
		"peer":   func(c *conchtest.Cluster) conch.Locks { return c.Peer("a") },
		"client": func(c *conchtest.Cluster) conch.Locks { return c.Client("a,c") },
	} {
		t.Run(name, func(t *testing.T) {
			holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
				cluster := kind.Cluster(t, 3)
				test(t, closeCase{cluster, t, kind, open(cluster), cluster.Peer("b")})
			})
		})
	}
}

// do begins DoHold for the program's lock "x". It returns when f has been called.
func (c closeCase) do(f func(context.Context, *conch.Hold) error, options ...conch.Option) <-chan error {
	m := c.kind.Mutex(c.t, c.program, "x")
	inside, result := make(chan struct{}), make(chan error, 1)
	go func() {
		result <- m.DoHold(context.Background(), func(ctx context.Context, hold *conch.Hold) error {
			close(inside)
			return f(ctx, hold)
		}, options...)
	}()
	<-inside
	return result
}

// stuck begins a function that ignores its context. The function end lets it return, and returns the error of Do.
func (c closeCase) stuck() (end func() error) {
	proceed := make(chan struct{})
	result := c.do(func(context.Context, *conch.Hold) error {
		<-proceed
		return nil
	})
	return func() error {
		close(proceed)
		return <-result
	}
}

// rivalEnters reports whether the rival gets the lock "x" within a time.
func (c closeCase) rivalEnters(within time.Duration) bool {
	m := c.kind.Mutex(c.t, c.rival, "x")
	return m.Do(c.t.Context(), func(context.Context, conch.Token) error { return nil }, conch.WithWait(within)) == nil
}

// closes calls Close, and checks its result and how long it has waited for functions.
func (c closeCase) closes(want error, wait time.Duration) {
	c.t.Helper()
	began := time.Now()
	err := c.program.Close()
	if took := time.Since(began); !errors.Is(err, want) || took < wait || took > wait+500*time.Millisecond {
		c.t.Errorf("Close returned %v after %s, want %v after %s", err, took, want, wait)
	}
}

func wantClosed(t *testing.T, what string, err error) {
	t.Helper()
	if !errors.Is(err, conch.ErrClosed) {
		t.Errorf("%s: %v, want ErrClosed", what, err)
	}
}

func TestCloseKeepsTheLockOfAFunction(t *testing.T) {
	whenClosing(t, func(t *testing.T, c closeCase) {
		end := c.stuck()
		bare, err := c.program.Mutex("bare").Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}

		c.closes(conch.ErrStillRunning, locker.CloseWait)
		wantClosed(t, "the context of a hold without a function", context.Cause(bare.Context()))
		if c.rivalEnters(holdkind.Length + time.Minute) {
			t.Error("the rival has entered beside the function")
		}
		if _, err := c.rival.Mutex("bare").TryLock(t.Context()); !errors.Is(err, conch.ErrTaken) {
			t.Errorf("a lock that the function may rely on: %v, want ErrTaken", err)
		}

		wantClosed(t, "Do", end())
		if !c.rivalEnters(time.Second) {
			t.Error("the lock stays taken after the function")
		}
		if _, err := c.rival.Mutex("bare").Lock(t.Context(), conch.WithWait(time.Second)); err != nil {
			t.Errorf("closing has not gone on in the background: %v", err)
		}
		c.closes(nil, 0)
	})
}

func TestCloseHandsOverAfterAFunctionThatStops(t *testing.T) {
	whenClosing(t, func(t *testing.T, c closeCase) {
		const cleanup = time.Second
		result := c.do(func(ctx context.Context, hold *conch.Hold) error {
			ofHold := hold.Context()
			<-ctx.Done()
			<-ofHold.Done()
			wantClosed(t, "the context of the function", context.Cause(ctx))
			wantClosed(t, "the context of the hold", context.Cause(ofHold))

			<-time.After(cleanup)
			if err := hold.SetNote(context.Background(), []byte("stopped")); err != nil {
				t.Errorf("the cleanup cannot use its lock: %v", err)
			}
			return nil
		})
		synctest.Wait()

		c.closes(nil, cleanup)
		wantClosed(t, "Do", <-result)
		if !c.rivalEnters(time.Second) {
			t.Error("the lock stays taken after Close")
		}
	})
}

func TestCloseLeavesAJobUndone(t *testing.T) {
	whenClosing(t, func(t *testing.T, c closeCase) {
		job := []conch.Option{conch.Once("1"), conch.WithAttempts(2)}
		result := c.do(func(ctx context.Context, _ *conch.Hold) error {
			<-ctx.Done()
			return nil
		}, job...)
		c.closes(nil, 0)
		wantClosed(t, "Do", <-result)

		hold, err := c.rival.Mutex("x").With(c.kind.Options()...).Lock(t.Context(), job...)
		if err != nil {
			t.Fatalf("the job does not run again: %v", err)
		}
		if hold.Unfinished() {
			t.Error("the run that was stopped has left no result")
		}
	})
}

// A function may wait for any of these calls, so they must not wait for its end.
func TestCloseEndsAllWaitsAtOnce(t *testing.T) {
	whenClosing(t, func(t *testing.T, c closeCase) {
		ctx := t.Context()
		lock := func(m *conch.Mutex) func() error {
			return func() error {
				_, err := m.Lock(ctx)
				return err
			}
		}
		if err := lock(c.kind.Mutex(t, c.rival, "busy"))(); err != nil {
			t.Fatal(err)
		}
		all, err := conch.LockAll(ctx, c.program.Mutex("one"), c.program.Mutex("two"))
		if err != nil {
			t.Fatal(err)
		}
		end := c.stuck()

		busy := c.program.Mutex("busy")
		waits := map[string]func() error{
			"a plain Lock":       lock(busy),
			"a Lock of the kind": lock(busy.With(c.kind.Options()...)),
			"a job":              lock(busy.With(conch.Once("1"))),
			"a reader":           lock(c.program.RWMutex("busy").RLocker()),
			"Lead":               func() error { return c.program.Lead(ctx, "busy", nil) },
			"Watch":              func() error { return c.program.Watch(ctx, "busy", func(view.View) error { return nil }) },
			"WatchLeader":        func() error { return c.program.WatchLeader(ctx, "busy", func(view.Holder) error { return nil }) },
			"WatchPeers":         func() error { return c.program.WatchPeers(ctx, func(conch.Status) error { return nil }) },
			"the context of LockAll": func() error {
				<-all.Context().Done()
				return context.Cause(all.Context())
			},
		}
		if c.kind != holdkind.Plain {
			waits["a reservation"] = func() error { return busy.Reservation("other").Acquire(ctx, time.Hour) }
		}
		results := make(map[string]chan error)
		for what, wait := range waits {
			result := make(chan error, 1)
			results[what] = result
			go func() { result <- wait() }()
		}
		<-time.After(time.Second)

		c.closes(conch.ErrStillRunning, locker.CloseWait)
		for what, result := range results {
			select {
			case err := <-result:
				wantClosed(t, what, err)
			default:
				t.Errorf("%s still waits", what)
			}
		}
		wantClosed(t, "a later Lock", lock(c.program.Mutex("free"))())
		wantClosed(t, "a later Run", all.List()[0].Run(ctx, func(context.Context) error { return errors.New("it was called") }))
		wantClosed(t, "Do", end())
	})
}

// Some callers of a crowd wait in the client, and during an outage all do.
func TestCloseEndsTheWaitsInAClient(t *testing.T) {
	for name, outage := range map[string]bool{"connected": false, "outage": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := conchtest.New(t, 3)
				remote := cluster.Client("a")
				c := closeCase{cluster, t, holdkind.Plain, remote, cluster.Peer("b")}
				end := c.stuck()
				if outage {
					cluster.CutClient(remote)
				}

				const crowd = 600
				results := make(chan error, crowd)
				for range crowd {
					go func() {
						_, err := remote.Mutex("x").Lock(t.Context())
						results <- err
					}()
				}
				<-time.After(time.Second)

				c.closes(conch.ErrStillRunning, locker.CloseWait)
				if len(results) != crowd {
					t.Errorf("%d callers still wait", crowd-len(results))
				}
				for range len(results) {
					wantClosed(t, "Lock", <-results)
				}
				wantClosed(t, "Do", end())
			})
		})
	}
}

func TestCloseInsideItsOwnFunction(t *testing.T) {
	whenClosing(t, func(t *testing.T, c closeCase) {
		wantClosed(t, "Do", <-c.do(func(context.Context, *conch.Hold) error {
			c.closes(conch.ErrStillRunning, locker.CloseWait)
			if c.rivalEnters(10 * time.Second) {
				t.Error("the rival has entered beside the function")
			}
			return nil
		}))
		c.closes(nil, 0)
	})
}

func TestCloseKeepsTheLockOfRun(t *testing.T) {
	whenClosing(t, func(t *testing.T, c closeCase) {
		hold, err := c.kind.Mutex(t, c.program, "x").Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		err = hold.Run(t.Context(), func(context.Context) error {
			c.closes(conch.ErrStillRunning, locker.CloseWait)
			if c.rivalEnters(10 * time.Second) {
				t.Error("the rival has entered beside the function")
			}
			return nil
		})
		if err != nil {
			t.Errorf("Run: %v", err)
		}
		wantClosed(t, "Unlock", hold.Unlock())
	})
}

func TestCloseOfAClientOutlastsItsPeer(t *testing.T) {
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		cluster := kind.Cluster(t, 3)
		remote := cluster.Client("a,c", func(cfg *client.Config) { cfg.Eager = true })
		c := closeCase{cluster, t, kind, remote, cluster.Peer("b")}
		end := c.stuck()
		c.closes(conch.ErrStillRunning, locker.CloseWait)

		cluster.Crash("a")
		if c.rivalEnters(holdkind.Length + time.Minute) {
			t.Error("the hold has not moved to another peer")
		}
		wantClosed(t, "Do", end())
		if !c.rivalEnters(time.Second) {
			t.Error("the lock stays taken after the function")
		}
	})
}

func TestCloseOfAFailedPeerDoesNotWait(t *testing.T) {
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		cluster := kind.Cluster(t, 3)
		c := closeCase{cluster, t, kind, cluster.Peer("a"), cluster.Peer("b")}
		end := c.stuck()

		cluster.Crash("a")
		if err := c.program.Close(); err != nil {
			t.Errorf("Close: %v", err)
		}
		if err := end(); !errors.Is(err, conch.ErrLost) {
			t.Errorf("Do: %v, want ErrLost", err)
		}
	})
}

// A test of a user may end its functions only after the cleanup of its cluster.
func TestCloseOfATestCluster(t *testing.T) {
	for _, name := range []string{"peer", "client"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var end func() error
				t.Cleanup(func() {
					if err := end(); err == nil {
						t.Error("the hold has outlived its cluster")
					}
				})

				cluster := conchtest.New(t, 3)
				program := map[string]conch.Locks{"peer": cluster.Peer("a"), "client": cluster.Client("a")}[name]
				end = closeCase{cluster, t, holdkind.Plain, program, nil}.stuck()
			})
		})
	}
}

func TestCloseKeepsAnEarlierCause(t *testing.T) {
	whenClosing(t, func(t *testing.T, c closeCase) {
		hold, err := c.kind.Mutex(t, c.program, "x").Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if err := hold.Unlock(); err != nil {
			t.Fatal(err)
		}

		c.closes(nil, 0)
		if cause := context.Cause(hold.Context()); !errors.Is(cause, context.Canceled) {
			t.Errorf("the context has ended with %v", cause)
		}
	})
}

// bareHolds are the ways to take the lock "x" without a function.
var bareHolds = map[string]func(context.Context, *conch.Mutex) (bareHold, error){
	"Lock":    func(ctx context.Context, m *conch.Mutex) (bareHold, error) { return m.Lock(ctx) },
	"TryLock": func(ctx context.Context, m *conch.Mutex) (bareHold, error) { return m.TryLock(ctx) },
	"LockAll": func(ctx context.Context, m *conch.Mutex) (bareHold, error) { return conch.LockAll(ctx, m) },
	"a job":   func(ctx context.Context, m *conch.Mutex) (bareHold, error) { return m.Lock(ctx, conch.Once("1")) },
}

type bareHold interface {
	Context() context.Context
	Unlock() error
}

// lock returns a hold of the program that has no function.
func (c closeCase) lock(name string) *conch.Hold {
	c.t.Helper()
	hold, err := c.kind.Mutex(c.t, c.program, name).Lock(c.t.Context())
	if err != nil {
		c.t.Fatal(err)
	}
	return hold
}

func TestCloseWaitsForUnlock(t *testing.T) {
	for name, take := range bareHolds {
		t.Run(name, func(t *testing.T) {
			whenClosing(t, func(t *testing.T, c closeCase) {
				if err := c.lock("earlier").Unlock(); err != nil {
					t.Fatal(err)
				}
				hold, err := take(t.Context(), c.kind.Mutex(t, c.program, "x"))
				if err != nil {
					t.Fatal(err)
				}

				// Neither a second Unlock nor a refused Lock may count as the end of that hold.
				other := c.lock("other")
				for _, want := range []error{nil, conch.ErrUnlocked} {
					if err := other.Unlock(); !errors.Is(err, want) {
						t.Errorf("Unlock: %v, want %v", err, want)
					}
				}

				const cleanup = time.Second
				var working sync.WaitGroup
				defer working.Wait()
				working.Go(func() {
					<-hold.Context().Done()
					_, err := c.program.Mutex("other").Lock(t.Context())
					wantClosed(t, "a later Lock", err)
					if c.rivalEnters(cleanup) {
						t.Error("the rival has entered before Unlock")
					}
					wantClosed(t, "Unlock", hold.Unlock())
				})

				c.closes(nil, cleanup)
				if !c.rivalEnters(time.Second) {
					t.Error("the lock stays taken after Close")
				}
			})
		})
	}
}

func TestCloseReleasesAHoldThatIsLeftToIt(t *testing.T) {
	whenClosing(t, func(t *testing.T, c closeCase) {
		hold := c.lock("x")

		c.closes(nil, locker.CloseWait)
		if !c.rivalEnters(time.Second) {
			t.Error("the lock stays taken after Close")
		}
		wantClosed(t, "Unlock", hold.Unlock())
		c.closes(nil, 0)
	})
}

func TestCloseWaitsOnceForFunctionsAndHolds(t *testing.T) {
	whenClosing(t, func(t *testing.T, c closeCase) {
		c.lock("left")
		result := c.do(func(ctx context.Context, _ *conch.Hold) error {
			<-ctx.Done()
			<-time.After(locker.CloseWait * 3 / 4)
			return nil
		})

		c.closes(nil, locker.CloseWait)
		wantClosed(t, "Do", <-result)
	})
}

func TestCloseDoesNotWaitForFailedRequests(t *testing.T) {
	whenClosing(t, func(t *testing.T, c closeCase) {
		if _, err := c.kind.Mutex(t, c.rival, "taken").Lock(t.Context()); err != nil {
			t.Fatal(err)
		}
		taken := c.program.Mutex("taken")
		_, tried := taken.TryLock(t.Context())
		_, waited := taken.Lock(t.Context(), conch.WithWait(time.Second))
		_, all := conch.TryLockAll(t.Context(), c.program.Mutex("free"), taken)
		_, wrong := taken.Lock(t.Context(), conch.WithLabel("\x00"))
		if tried == nil || waited == nil || all == nil || wrong == nil {
			t.Fatal("a request has succeeded:", tried, waited, all, wrong)
		}

		waiting := make(chan error)
		go func() {
			_, err := taken.Lock(t.Context())
			waiting <- err
		}()
		synctest.Wait()

		c.closes(nil, 0)
		wantClosed(t, "Lock", <-waiting)
	})
}

func TestCloseOfAFailedPeerDoesNotWaitForUnlock(t *testing.T) {
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		cluster := kind.Cluster(t, 3)
		c := closeCase{cluster, t, kind, cluster.Peer("a"), cluster.Peer("b")}
		c.lock("x")

		cluster.Crash("a")
		c.closes(nil, 0)
	})
}

func TestCloseOfATestClusterDoesNotWaitForUnlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ended time.Time
		t.Cleanup(func() {
			if took := time.Since(ended); took >= locker.CloseWait {
				t.Errorf("the cleanup has taken %s", took)
			}
		})

		cluster := conchtest.New(t, 3)
		closeCase{cluster, t, holdkind.Plain, cluster.Peer("a"), nil}.lock("x")
		closeCase{cluster, t, holdkind.Plain, cluster.Client("a"), nil}.lock("y")
		ended = time.Now()
	})
}
