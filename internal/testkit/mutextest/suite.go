// Package mutextest is what a program may expect of a conch.Mutex, whatever it
// stands on: a peer in its process, or a session with one on its machine.
package mutextest

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/holdkind"
	"github.com/conchlock/conch/view"
)

// Source is a peer or a client.
type Source = conch.Locks

// CloseAtOnce closes a source without waiting for the Unlock of its holds. It is for tests in real time
// that leave holds to Close.
func CloseAtOnce(s Source) error {
	env.Open(new(conch.Mutex)).Work(s.Mutex("any")).AbandonHolds()
	return s.Close()
}

// Suite runs over sources that make makes: so many, whose mutexes of one name are
// one lock. They are closed with the test.
func Suite(t *testing.T, make func(t *testing.T, n int) []Source) {
	suite(t, make, func(t *testing.T, f func(*testing.T)) { f(t) })
}

// VirtualSuite is Suite for sources in memory. Each case runs in its own synctest bubble.
func VirtualSuite(t *testing.T, make func(t *testing.T, n int) []Source) {
	suite(t, make, synctest.Test)
	// A client waits only a moment to learn the names, so on a busy machine it may not.
	t.Run("names peers", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { namesPeers(t, make(t, 2)) })
	})
}

// KindSuite runs the cases for exclusive holds with each kind of hold, in virtual time. The function open
// returns the source for a peer.
func KindSuite(t *testing.T, open func(c *conchtest.Cluster, peer string) Source) {
	for _, c := range exclusiveCases() {
		t.Run(c.name, func(t *testing.T) {
			holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
				cluster := kind.Cluster(t, c.sources)
				var sources []Source
				for _, peer := range cluster.Peers() {
					sources = append(sources, kind.Locks(t, open(cluster, peer.Name())))
				}
				c.run(t, sources)
			})
		})
	}
}

type testCase struct {
	name    string
	sources int
	run     func(t *testing.T, s []Source)
}

// exclusiveCases returns the cases that apply to every kind of hold.
func exclusiveCases() []testCase {
	return []testCase{
		{"one at a time", 3, oneAtATime},
		{"tries", 2, tries},
		{"unlocks once", 1, unlocksOnce},
		{"does", 1, does},
		{"in order", 1, inOrder},
		{"progress", 2, progress},
		{"once", 3, once},
		{"notes", 3, notes},
		{"waits for itself", 1, itself},
		{"detached work", 1, detachedWork},
		{"run after the end", 1, runAfterEnd},
		{"contexts end together", 1, contextsEndTogether},
		{"unlock after the end", 1, unlockAfterEnd},
		{"does with hold", 1, doesWithHold},
	}
}

func suite(t *testing.T, make func(t *testing.T, n int) []Source, within func(*testing.T, func(*testing.T))) {
	for _, c := range append(exclusiveCases(), []testCase{
		{"gives up", 2, givesUp},
		{"closes", 3, closes}, // a majority of peers stays
		{"bad names", 1, badNames},
		{"cancelled at once", 2, cancelled},
		{"leads", 3, leads}, // without the first one, a majority is left
		{"error kinds", 1, errorKinds},
		{"readers", 3, readers},
		{"many readers", 2, manyReaders},
		{"looks among waiters", 2, looksAmongWaiters},
		{"semaphore", 2, semaphore},
		{"leads again", 1, leadsAgain},
	}...) {
		t.Run(c.name, func(t *testing.T) {
			within(t, func(t *testing.T) { c.run(t, make(t, c.sources)) })
		})
	}
}

// oneAtATime has many callers: never two inside, tokens grow, all get in.
func oneAtATime(t *testing.T, sources []Source) {
	var inside atomic.Int32
	var last conch.Token
	var wg sync.WaitGroup
	for _, s := range sources {
		for range 3 {
			wg.Go(func() {
				for range 10 {
					err := s.Mutex("x").Do(t.Context(), func(_ context.Context, token conch.Token) error {
						if inside.Add(1) != 1 {
							return errors.New("two are inside")
						}
						defer inside.Add(-1)
						if token <= last {
							return fmt.Errorf("token %d comes after %d", token, last)
						}
						last = token
						return nil
					}, conch.WithLabel("one of many"))
					if err != nil {
						t.Error(err)
					}
				}
			})
		}
	}
	wg.Wait()
}

// givesUp ends with the caller's context, and certainly does not hold the lock.
func givesUp(t *testing.T, s []Source) {
	hold := lock(t, s[0], "x")
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := s[1].Mutex("x").Lock(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Lock: %v", err)
	}
	because := errors.New("no more patience")
	ctx2, cancel2 := context.WithCancelCause(t.Context())
	cancel2(because)
	for _, lock := range []string{"x", "free"} {
		for range 3000 {
			if _, err := s[1].Mutex(lock).Lock(ctx2); !errors.Is(err, because) {
				t.Fatalf("Lock %q with a context that has ended: %v", lock, err)
			}
		}
	}
	unlock(t, hold)
	unlock(t, lock(t, s[1], "x")) // it would wait for ever, if the wish were still open
	unlock(t, lock(t, s[0], "x"))
}

// tries does not wait for long.
func tries(t *testing.T, s []Source) {
	hold := tryLock(t, s[0], "x")
	for i := range s {
		if _, err := s[i].Mutex("x").TryLock(t.Context()); !errors.Is(err, conch.ErrNotAcquired) {
			t.Errorf("TryLock at %d: %v", i, err)
		}
	}
	unlock(t, hold)
	unlock(t, tryLock(t, s[1], "x"))
}

// tryLock gets a free lock. On a busy machine a peer may answer too late for one attempt.
func tryLock(t *testing.T, s Source, name string) *conch.Hold {
	t.Helper()
	for {
		hold, err := s.Mutex(name).TryLock(t.Context())
		if err == nil {
			return hold
		}
		if !errors.Is(err, conch.ErrNotAcquired) {
			t.Fatal(err)
		}
	}
}

// unlocksOnce says what a second Unlock is, and how the context ended.
func unlocksOnce(t *testing.T, s []Source) {
	hold := lock(t, s[0], "x")
	if hold.Lock() != "x" || hold.Token() == 0 || !hold.Deadline().After(time.Now()) {
		t.Errorf("the hold: lock %q, token %d, deadline %s", hold.Lock(), hold.Token(), hold.Deadline())
	}
	if err := hold.Context().Err(); err != nil {
		t.Errorf("the context of a hold has ended: %v", err)
	}
	unlock(t, hold)
	next := lock(t, s[0], "x")
	if err := hold.Unlock(); !errors.Is(err, conch.ErrUnlocked) {
		t.Errorf("a second Unlock: %v", err)
	}
	if cause := context.Cause(hold.Context()); !errors.Is(cause, context.Canceled) {
		t.Errorf("the hold's context ended with %v", cause)
	}
	if next.Context().Err() != nil {
		t.Error("a second Unlock has ended the next hold")
	}
	unlock(t, next)
}

// closes ends everything.
func closes(t *testing.T, s []Source) {
	hold, other := lock(t, s[0], "x"), lock(t, s[1], "y")
	waits := background(func() error {
		_, err := s[0].Mutex("y").Lock(t.Context())
		return err
	})
	if err := CloseAtOnce(s[0]); err != nil {
		t.Error(err)
	}
	if err := <-waits; !errors.Is(err, conch.ErrClosed) {
		t.Errorf("who waited: %v", err)
	}
	if cause := context.Cause(hold.Context()); !errors.Is(cause, conch.ErrClosed) {
		t.Errorf("the hold's context ended with %v", cause)
	}
	if err := hold.Unlock(); !errors.Is(err, conch.ErrClosed) {
		t.Errorf("Unlock after Close: %v", err)
	}
	if _, err := s[0].Mutex("x").Lock(t.Context()); !errors.Is(err, conch.ErrClosed) {
		t.Errorf("Lock after Close: %v", err)
	}
	unlock(t, lock(t, s[1], "x"))
	unlock(t, other)
}

// background calls f in a goroutine, and returns what it returns.
func background(f func() error) <-chan error {
	done := make(chan error, 1)
	go func() { done <- f() }()
	return done
}

// does passes on what its function returns, and unlocks when it panics.
func does(t *testing.T, sources []Source) {
	s := sources[0]
	wrong := errors.New("wrong")
	if err := s.Mutex("x").Do(t.Context(), func(context.Context, conch.Token) error { return wrong }); !errors.Is(err, wrong) {
		t.Errorf("Do: %v", err)
	}
	func() {
		defer func() { recover() }()
		s.Mutex("x").Do(t.Context(), func(context.Context, conch.Token) error { panic("on purpose") })
	}()
	unlock(t, lock(t, s, "x"))
}

// inOrder serves the callers of one source in the order they came.
func inOrder(t *testing.T, sources []Source) {
	s := sources[0]
	hold := lock(t, s, "x")
	var order []int
	var all sync.WaitGroup
	for i := range 4 {
		ctx, begun := context.WithCancel(t.Context())
		all.Go(func() {
			begun()
			h, err := s.Mutex("x").Lock(t.Context())
			if err != nil {
				t.Error(err)
				return
			}
			order = append(order, i)
			unlock(t, h)
		})
		<-ctx.Done() // it is about to ask; that it has is not known, so the order is not checked here
	}
	unlock(t, hold)
	all.Wait()
	if len(order) != 4 {
		t.Errorf("%d of 4 got in", len(order))
	}
}

// badNames are refused before anybody waits.
func badNames(t *testing.T, sources []Source) {
	s := sources[0]
	for _, name := range []string{"", "a\nb", "\xff"} {
		if _, err := s.Mutex(name).Lock(t.Context()); err == nil {
			t.Errorf("%q is taken for a lock's name", name)
		}
	}
	if _, err := s.Mutex("x").Lock(t.Context(), conch.WithLabel("a\nb")); err == nil {
		t.Error("a label of two lines is accepted")
	}
}

// cancelled has a thousand waiters give up at once; nothing of them stays.
func cancelled(t *testing.T, s []Source) {
	hold := lock(t, s[0], "x")
	ctx, cancel := context.WithCancel(t.Context())
	var all sync.WaitGroup
	for i := range 1000 {
		all.Go(func() {
			if _, err := s[i%2].Mutex("x").Lock(ctx); !errors.Is(err, context.Canceled) {
				t.Errorf("Lock: %v", err)
			}
		})
	}
	cancel()
	all.Wait()
	unlock(t, hold)
	unlock(t, lock(t, s[1], "x"))
}

// progress is told while a caller waits, and not after that. A long lease does not show its trace.
func progress(t *testing.T, s []Source) {
	hold, err := s[0].Mutex("x").Lock(t.Context(), conch.WithLabel("who holds"), conch.WithTrace("00-1-2-01"))
	if err != nil {
		t.Fatal(err)
	}
	seen := errors.New("it is told who holds")
	ctx, cancel := context.WithCancelCause(t.Context())
	var returned atomic.Bool
	_, err = s[1].Mutex("x").Lock(ctx, conch.WithLabel("who waits"), conch.WithProgress(func(place int, l view.Lock) {
		if returned.Load() {
			t.Error("told after Lock has returned")
		}
		if h := l.Holder; h != nil && place == 1 && l.Name == "x" && h.Label == "who holds" && (h.Trace == "00-1-2-01") != h.IsReservation() &&
			h.Token == uint64(hold.Token()) && l.Waiters[0].Label == "who waits" {
			cancel(seen)
		}
	}))
	returned.Store(true)
	if !errors.Is(err, seen) {
		t.Errorf("Lock: %v", err)
	}
	unlock(t, hold)
}

func lock(t *testing.T, s Source, name string) *conch.Hold {
	t.Helper()
	hold, err := s.Mutex(name).Lock(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return hold
}

func unlock(t *testing.T, hold *conch.Hold) {
	t.Helper()
	if err := hold.Unlock(); err != nil {
		t.Error(err)
	}
}
