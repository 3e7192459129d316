package apitest

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/view"
)

// Callers that want each other's locks, named in any order, all get in.
func TestLockAll(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		peers := cluster(t, 3, "relay")
		inside := map[string]*atomic.Int32{"x": {}, "y": {}, "z": {}}
		var wg sync.WaitGroup
		for i, names := range [][]string{{"x", "y"}, {"y", "z"}, {"z", "x", "z"}} {
			wg.Go(func() {
				var list []*conch.Mutex
				for _, name := range names {
					list = append(list, peers[i].Mutex(name))
				}
				for range 10 {
					holds, err := conch.LockAll(t.Context(), list...)
					if err != nil {
						t.Error(err)
						return
					}
					for _, m := range list[:2] {
						if n := inside[m.Name()].Add(1); n != 1 || holds.Hold(m).Token() == 0 {
							t.Errorf("%d inside %s, token %d", n, m.Name(), holds.Hold(m).Token())
						}
					}
					for _, m := range list[:2] {
						inside[m.Name()].Add(-1)
					}
					if err := holds.Unlock(); err != nil || holds.Context().Err() == nil {
						t.Errorf("Unlock: %v, and the context says %v", err, holds.Context().Err())
					}
				}
			})
		}
		wg.Wait()
	})
}

// A caller that does not get all locks keeps none.
func TestLockAllGivesUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		peer := cluster(t, 1, "relay")[0]
		x, y := peer.Mutex("x"), peer.Mutex("y")
		other, err := y.Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancelCause(t.Context())
		enough := errors.New("enough")
		waiting := make(chan error)
		go func() {
			_, err := conch.LockAll(ctx, y, x)
			waiting <- err
		}()
		holds(t, peer, "x")
		cancel(enough)
		if err := <-waiting; !errors.Is(err, enough) {
			t.Errorf("LockAll: %v", err)
		}
		if hold, err := x.Lock(t.Context()); err != nil {
			t.Errorf("x is not free: %v", err)
		} else {
			_ = hold.Unlock()
		}

		go func() {
			_, err := conch.LockAll(t.Context(), x, y)
			waiting <- err
		}()
		if _, err := peer.EndHold(t.Context(), "x", holds(t, peer, "x"), conch.Request{By: "t", Reason: "r"}); err != nil {
			t.Fatal(err)
		}
		if err := <-waiting; !errors.Is(err, conch.ErrLost) || !strings.Contains(err.Error(), `lock "x"`) {
			t.Errorf("LockAll without x: %v", err)
		}
		if err := other.Unlock(); err != nil {
			t.Error(err)
		}
	})
}

// holds waits until somebody holds a lock, and returns the token.
func holds(t *testing.T, peer *conch.Peer, lock string) (token conch.Token) {
	t.Helper()
	held := errors.New("held")
	err := peer.Watch(t.Context(), lock, func(v view.View) error {
		if h := v.Lock(lock).Holder; h != nil {
			token = conch.Token(h.Token)
			return held
		}
		return nil
	})
	if !errors.Is(err, held) {
		t.Fatal(err)
	}
	return token
}

// Holds end together when one is lost, and the others are given back.
func TestLockAllLost(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		peer := cluster(t, 1, "relay")[0]
		x, y := peer.Mutex("x"), peer.Mutex("y")
		both, err := conch.LockAll(t.Context(), x, y)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := peer.EndHold(t.Context(), "y", both.Hold(y).Token(), conch.Request{By: "t", Reason: "r"}); err != nil {
			t.Fatal(err)
		}
		<-both.Context().Done()
		if err := context.Cause(both.Context()); !errors.Is(err, conch.ErrLost) || !strings.Contains(err.Error(), `lock "y"`) {
			t.Errorf("the context ends with %v", err)
		}
		if err := both.Unlock(); !errors.Is(err, conch.ErrLost) {
			t.Errorf("Unlock: %v", err)
		}
		if hold, err := x.Lock(t.Context()); err != nil {
			t.Errorf("x is not free: %v", err)
		} else {
			_ = hold.Unlock()
		}
	})
}

// sized notes how much of its lock each caller takes.
type sized struct {
	*keeper
	share algo.Share // of the last one
}

func (s *sized) Acquire(ctx context.Context, lock string, o locker.Request) (locker.Hold, error) {
	s.share = o.Share
	return s.keeper.Acquire(ctx, lock, o)
}

// A lock that is named twice is held once, with the larger share.
func TestLockAllNamedTwice(t *testing.T) {
	t.Parallel()
	s := &sized{keeper: newKeeper()}
	locks := env.Open(new(conch.Mutex)).Locks(s)
	whole, reader := locks.Mutex("x"), locks.RWMutex("x").RLocker()
	slots := func(k, n int) *conch.Mutex { return locks.Semaphore("x", n).Locker(k) }
	for _, c := range []struct {
		a, b *conch.Mutex
		want algo.Share
	}{
		{reader, whole, algo.Share{}},
		{whole, reader, algo.Share{}},
		{slots(1, 3), slots(2, 3), algo.Share{Take: 2, Of: 3}},
		{slots(2, 3), slots(1, 3), algo.Share{Take: 2, Of: 3}},
	} {
		holds, err := conch.LockAll(t.Context(), c.a, c.b)
		if err != nil {
			t.Fatal(err)
		}
		if s.share != c.want {
			t.Errorf("takes %v, want %v", s.share, c.want)
		}
		if err := holds.Unlock(); err != nil {
			t.Error(err)
		}
	}
	for want, other := range map[string]*conch.Mutex{"named twice": reader, "room for 3": slots(4, 3)} {
		holds, err := conch.LockAll(t.Context(), slots(1, 3), other)
		if err == nil {
			holds.Unlock()
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// Whoever asks once more with the context of several holds would wait for itself.
func TestLockWithinLockAll(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := newKeeper().mutex()
		holds, err := conch.LockAll(t.Context(), m)
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(holds.Context(), time.Hour)
		defer cancel()
		if _, err := m.Lock(ctx); err == nil || !strings.Contains(err.Error(), "wait for itself") {
			t.Errorf("got %v", err)
		}
		if err := holds.Unlock(); err != nil {
			t.Error(err)
		}
	})
}

// Whoever goes on after its hold may wait for the lock again, with a context that the hold does
// not end.
func TestLockDetached(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m, next := newKeeper().mutex(), make(chan error, 1)
		err := m.Do(t.Context(), func(ctx context.Context, _ conch.Token) error {
			go func() {
				hold, err := m.Lock(context.WithoutCancel(ctx))
				if err == nil {
					err = hold.Unlock()
				}
				next <- err
			}()
			synctest.Wait()
			return nil
		})
		if err := errors.Join(err, <-next); err != nil {
			t.Error(err)
		}
	})
}
