package board

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/internal/peer/node"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/view"
)

// Steer finds the holder, and says for certain when nobody was told.
func TestSteer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := fakes("a", "b")
		board := New("a", all["a"], carrier{all["a"]}, enoughAnswer, addNothing)
		defer board.Close()
		want := node.Demand{By: "me", Reason: "because", End: true}
		if _, err := board.Steer(t.Context(), "x", want); err != fault.ErrNotHeld {
			t.Errorf("nobody holds it: %v", err)
		}
		all["b"].say(held("x", 5, time.Second))
		if h, err := board.Steer(t.Context(), "x", want); err != nil || h.Token != 5 || h.Peer != "b" || time.Until(h.Deadline) != time.Second/2 {
			t.Errorf("%+v: %v", h, err)
		}
		want.Token = 4
		if _, err := board.Steer(t.Context(), "x", want); !errors.Is(err, fault.ErrOtherToken) {
			t.Errorf("another token: %v", err)
		}
		if len(all["b"].steered) != 1 || all["b"].steered[0].Token != 5 {
			t.Errorf("b was told %+v", all["b"].steered)
		}
		all["a"].say(held("y", 6, 0))
		if _, err := board.Steer(t.Context(), "y", node.Demand{By: "me"}); err != nil || len(all["a"].steered) != 1 {
			t.Errorf("its own: %v", err)
		}
		all["b"].lost, want.Token = true, 0
		if _, err := board.Steer(t.Context(), "x", want); !errors.Is(err, fault.ErrNotHeld) {
			t.Errorf("who has just left: %v", err)
		}
		go func() { _ = board.Watch(t.Context(), "x", func(view.View) error { return nil }) }()
		synctest.Wait()
		all["b"].deaf = true // its process has been stopped, and nobody has noticed yet
		began := time.Now()
		_, err := board.Steer(t.Context(), "x", want)
		if err == nil || !strings.Contains(err.Error(), "b, which holds it: no answer within 2s") || errors.Is(err, fault.ErrSilent) || time.Since(began) != steerTime {
			t.Errorf("who does not answer, after %s: %v", time.Since(began), err)
		}
	})
}

// The locks that are watched at a time are bounded.
func TestManyWatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := fakes("a")
		board := New("a", all["a"], carrier{all["a"]}, enoughAnswer, addNothing)
		defer board.Close()
		var looks sync.WaitGroup
		defer looks.Wait()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		for i := range maxWatched {
			looks.Go(func() { _ = board.Watch(ctx, fmt.Sprint(i), func(view.View) error { return nil }) })
		}
		synctest.Wait()
		seen := errors.New("seen")
		once := func(view.View) error { return seen }
		if err := board.Watch(t.Context(), "one more", once); errors.Is(err, seen) {
			t.Error("one more is watched")
		}
		if err := board.Watch(t.Context(), "7", once); !errors.Is(err, seen) {
			t.Errorf("a lock that is watched already: %v", err)
		}
		if _, err := board.Look(t.Context(), "one more"); err != nil {
			t.Errorf("Look counts against the limit: %v", err)
		}
		cancel()
		looks.Wait()
		if err := board.Watch(t.Context(), "one more", once); !errors.Is(err, seen) {
			t.Errorf("after the others have left: %v", err)
		}
	})
}

// A hold is found by its token even if the view does not list it.
func TestSteerUnlisted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := fakes("a", "b", "c")
		board := New("a", all["a"], carrier{all["a"]}, enoughAnswer, addNothing)
		defer board.Close()
		go func() { _ = board.Watch(t.Context(), "x", func(view.View) error { return nil }) }()
		synctest.Wait()
		all["b"].say(held("x", 5, time.Second)) // The view follows only after a pause.
		all["c"].deaf = true
		if h, err := board.Steer(t.Context(), "x", node.Demand{Token: 5, By: "me"}); err != nil || h.Peer != "b" {
			t.Errorf("got %+v, %v; want the holder at b", h, err)
		}
		if _, err := board.Steer(t.Context(), "x", node.Demand{Token: 6, By: "me"}); err == nil || errors.Is(err, fault.ErrOtherToken) {
			t.Errorf("c may still be told, but the error is %v", err)
		}
	})
}
