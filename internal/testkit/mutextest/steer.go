package mutextest

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/view"
)

// byOperator returns a valid request to a holder.
func byOperator() conch.Request { return conch.Request{By: "operator", Reason: "test"} }

// endHold ends a hold, and tries again while a peer is slow to answer.
func endHold(t *testing.T, s Source, name string, token conch.Token) error {
	_, err := Answered(func() (view.Holder, error) { return s.EndHold(t.Context(), name, token, byOperator()) })
	return err
}

// manyReaders checks that every reader is listed, and can be asked and ended.
func manyReaders(t *testing.T, s []Source) {
	const n = 101
	var last *conch.Hold
	for range n {
		var err error
		if last, err = s[0].RWMutex("x").RLock(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"x", ""} {
		v, err := Seen(func() (view.View, error) { return s[1].Look(t.Context(), name) })
		if got := len(v.Lock("x").Sharers); err != nil || got != n {
			t.Fatalf("Look(%q) lists %d of %d readers: %v", name, got, n, err)
		}
	}
	if _, err := s[0].AskHolder(t.Context(), "x", byOperator()); err != nil {
		t.Fatal(err)
	}
	select {
	case <-last.Asked():
	case <-time.After(time.Minute):
		t.Error("the last reader was not asked")
	}
	if err := endHold(t, s[1], "x", last.Token()); err != nil {
		t.Errorf("the last reader cannot be ended: %v", err)
	}
}

// looksAmongWaiters checks that waiters that watch their progress do not shut operators out.
func looksAmongWaiters(t *testing.T, s []Source) {
	longtest.SkipUnderRace(t)
	const watchLimit = 256
	stuck := lock(t, s[1], "stuck")
	ctx, cancel := context.WithCancel(t.Context())
	var waiters, untold sync.WaitGroup
	defer waiters.Wait()
	defer cancel()
	for i := range watchLimit {
		name := fmt.Sprint("job-", i)
		lock(t, s[1], name)
		untold.Add(1)
		told := sync.OnceFunc(untold.Done)
		waiters.Go(func() {
			defer told()
			if _, err := s[0].Mutex(name).Lock(ctx, conch.WithProgress(func(int, view.Lock) { told() })); !errors.Is(err, context.Canceled) {
				t.Errorf("the waiter for %s returned %v", name, err)
			}
		})
	}
	untold.Wait()
	if _, err := s[0].Look(ctx, ""); err != nil {
		t.Errorf("Look: %v", err)
	}
	if err := endHold(t, s[0], "stuck", stuck.Token()); err != nil {
		t.Errorf("EndHold: %v", err)
	}
}
