package mutextest

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
)

// wantLockError checks that err is a LockError of the given lock and kind, and returns it.
func wantLockError(t *testing.T, err error, lock string, kind error) *conch.LockError {
	t.Helper()
	failed, ok := errors.AsType[*conch.LockError](err)
	if !ok || failed.Lock != lock || !errors.Is(failed.Err, kind) || strings.Count(err.Error(), "conch: ") != 1 {
		t.Fatalf("got %v; want a LockError of lock %q that wraps %q", err, lock, kind)
	}
	return failed
}

// namesPeers checks that a call says which peer it was waiting for, however it gives up.
func namesPeers(t *testing.T, s []Source) {
	lock(t, s[1], "x")
	holder, err := s[1].Leader(t.Context(), "x")
	if err != nil {
		t.Fatal(err)
	}
	want, words := []string{holder.Peer}, "waits for peer "+holder.Peer
	if v, err := s[0].Look(t.Context(), "x"); err != nil {
		t.Fatal(err)
	} else if v.Peer == holder.Peer {
		want, words = nil, "at this peer"
	}
	check := func(err, kind error) {
		t.Helper()
		failed := wantLockError(t, err, "x", kind)
		if !slices.Equal(failed.WaitsFor, want) || strings.Count(err.Error(), words) != 1 {
			t.Errorf("%v has waited for %q, want %q", err, failed.WaitsFor, want)
		}
	}
	m := s[0].Mutex("x")
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	_, err = m.Lock(ctx)
	check(err, context.DeadlineExceeded)

	ctx, cancel = context.WithCancel(t.Context())
	time.AfterFunc(time.Second, cancel)
	_, err = conch.LockAll(ctx, s[0].Mutex("free"), m)
	check(err, context.Canceled)

	words = strings.Replace(words, "waits for", "held through", 1)
	_, err = m.TryLock(t.Context())
	check(err, conch.ErrTaken)
}

// errorKinds checks that the kind of an error does not depend on the name of its lock.
func errorKinds(t *testing.T, sources []Source) {
	const name = `x": nobody holds it`
	s, ctx := sources[0], t.Context()
	_, err := s.AskHolder(ctx, name, byOperator())
	_ = wantLockError(t, err, name, conch.ErrNotHeld)
	_, err = s.Leader(ctx, name)
	_ = wantLockError(t, err, name, conch.ErrNotHeld)

	hold := lock(t, s, name)
	_, err = s.EndHold(ctx, name, hold.Token()+1, byOperator())
	_ = wantLockError(t, err, name, conch.ErrOtherToken)
	_, err = s.Mutex(name).Lock(hold.Context())
	_ = wantLockError(t, err, name, conch.ErrSelfDeadlock)
	_, err = s.Mutex(name).TryLock(ctx)
	_ = wantLockError(t, err, name, conch.ErrNotAcquired)
	unlock(t, hold)
	_ = wantLockError(t, hold.SetNote(ctx, nil), name, conch.ErrUnlocked)

	for range 2 {
		if _, err := s.Semaphore(name, 3).Acquire(ctx, 1); err != nil {
			t.Fatal(err)
		}
	}
	_, err = s.EndAnyHold(ctx, name, byOperator())
	_ = wantLockError(t, err, name, conch.ErrShared)
	_, err = s.Semaphore(name, 4).Acquire(ctx, 1)
	_ = wantLockError(t, err, name, conch.ErrLimit)
}
