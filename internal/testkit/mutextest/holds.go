package mutextest

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/view"
)

// endByForce ends a hold as an operator does.
func endByForce(t *testing.T, s Source, hold *conch.Hold) *view.Holder {
	t.Helper()
	h, err := Answered(func() (view.Holder, error) {
		return s.EndHold(t.Context(), hold.Lock(), hold.Token(), conch.Request{By: "operator", Reason: "test"})
	})
	if err != nil {
		t.Fatal(err)
	}
	return &h
}

// runAfterEnd checks that Run starts no work under a hold that has ended.
func runAfterEnd(t *testing.T, s []Source) {
	lost, unlocked := lock(t, s[0], "x"), lock(t, s[0], "y")
	endByForce(t, s[0], lost)
	<-lost.Context().Done()
	unlock(t, unlocked)
	for hold, want := range map[*conch.Hold]error{lost: conch.ErrLost, unlocked: conch.ErrUnlocked} {
		err := hold.Run(t.Context(), func(context.Context) error { return errors.New("the function was called") })
		if !errors.Is(err, want) {
			t.Errorf("Run returns %v, want %v", err, want)
		}
	}
}

// contextsEndTogether checks that no context of a hold outlives it, even for a moment.
func contextsEndTogether(t *testing.T, s []Source) {
	for range 20 {
		all, err := conch.LockAll(t.Context(), s[0].Mutex("x"))
		if err != nil {
			t.Fatal(err)
		}
		hold, ofAll := all.List()[0], all.Context()
		err = hold.Run(t.Context(), func(ofRun context.Context) error {
			err := hold.Unlock()
			if ofRun.Err() == nil || ofAll.Err() == nil {
				t.Errorf("after Unlock, the context of Run has %v, and that of LockAll %v", ofRun.Err(), ofAll.Err())
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

// detachedWork checks that work which is detached from a hold waits its turn.
func detachedWork(t *testing.T, s []Source) {
	hold := lock(t, s[0], "x")
	detached := context.WithoutCancel(hold.Context())
	ctx, cancel := context.WithTimeout(detached, 50*time.Millisecond)
	defer cancel()
	if _, err := s[0].Mutex("x").Lock(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Lock returns %v, and should have waited", err)
	}
	unlock(t, hold)
	err := s[0].Mutex("x").Do(detached, func(ctx context.Context, _ conch.Token) error {
		ctx, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		if _, err := s[0].Mutex("x").Lock(ctx); err == nil || ctx.Err() != nil {
			t.Errorf("detached work waits for its own hold: %v", err)
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

// unlockAfterEnd checks that Unlock reports a loss, even right after another Unlock.
func unlockAfterEnd(t *testing.T, s []Source) {
	other, hold := lock(t, s[0], "y"), lock(t, s[0], "x")
	if endByForce(t, s[0], hold).IsReservation() { // A long lease learns of force at its next renewal.
		<-hold.Context().Done()
	}
	unlock(t, other)
	if err := hold.Unlock(); !errors.Is(err, conch.ErrLost) {
		t.Errorf("Unlock returns %v, want ErrLost", err)
	}
}

// leadsAgain checks that a leader stands again, whether SetNote or Unlock finds the loss.
func leadsAgain(t *testing.T, s []Source) {
	leads := 0
	err := s[0].Mutex("x").Lead(t.Context(), func(ctx context.Context, hold *conch.Hold) error {
		if leads++; leads == 3 {
			return nil
		}
		endByForce(t, s[0], hold)
		if leads == 2 {
			return errors.New("the resource refuses the token")
		}
		err := hold.SetNote(ctx, []byte("progress"))
		if !errors.Is(err, conch.ErrLost) || ctx.Err() == nil {
			t.Errorf("SetNote returns %v, and the context has %v", err, ctx.Err())
		}
		return err
	})
	if err != nil || leads != 3 {
		t.Errorf("Lead returns %v after %d leads, want 3", err, leads)
	}
}

// doesWithHold checks that DoHold passes a live hold, and unlocks it.
func doesWithHold(t *testing.T, s []Source) {
	failed := errors.New("the work has failed")
	err := s[0].Mutex("x").DoHold(t.Context(), func(ctx context.Context, hold *conch.Hold) error {
		return errors.Join(hold.SetNote(ctx, []byte("row 17")), failed)
	})
	if !errors.Is(err, failed) {
		t.Errorf("DoHold returns %v", err)
	}
	if note, err := lock(t, s[0], "x").Note(t.Context()); string(note) != "row 17" || err != nil {
		t.Errorf("the next holder reads %q, %v", note, err)
	}
}
