package apitest

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/testkit/holdkind"
	"github.com/conchlock/conch/view"
)

// A peer that is cut off does not take a lock for free, long after all that it knew has expired.
// The majority on the other side does know.
func TestUnknownHolderIsNotNobody(t *testing.T) {
	t.Parallel()
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		c, ctx := kind.Cluster(t, 3), t.Context()
		hold, err := kind.Mutex(t, c.Peer("b"), "billing").Lock(ctx)
		if err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		c.Cut("a")
		time.Sleep(time.Minute)
		for name, a := range map[string]interface {
			Look(context.Context, string) (view.View, error)
			Leader(context.Context, string) (view.Holder, error)
			WatchLeader(context.Context, string, func(view.Holder) error) error
			EndAnyHold(context.Context, string, conch.Request) (view.Holder, error)
			SetNote(context.Context, string, conch.Token, []byte, conch.Request) error
		}{"the peer": c.Peer("a"), "a client": c.Client("a")} {
			if v, err := a.Look(ctx, ""); err != nil || v.Incomplete != "no answer from b, c" {
				t.Errorf("%s sees %+v, %v", name, v, err)
			}
			last, leader := a.Leader(ctx, "billing")
			waiting, cancel := context.WithTimeout(ctx, 5*time.Second)
			_, end := a.EndAnyHold(waiting, "billing", conch.Request{By: "me", Reason: "it hangs"})
			cancel()
			if kind != holdkind.Plain { // The peer has stored the reservation, and knows that its time is not over.
				if leader != nil || !last.IsReservation() || !errors.Is(end, context.DeadlineExceeded) {
					t.Errorf("%s is told of the leader %+v, %v, and after force: %v", name, last, leader, end)
				}
				continue
			}
			for _, err := range []error{leader, end, a.SetNote(ctx, "billing", hold.Token(), nil, operator)} {
				if !errors.Is(err, conch.ErrSilent) || errors.Is(err, conch.ErrNotHeld) {
					t.Errorf("%s: got %v, want ErrSilent", name, err)
				}
			}
			var first view.Holder
			_ = a.WatchLeader(ctx, "billing", func(h view.Holder) error { first = h; return context.Canceled }) // It returns that error.
			if first != (view.Holder{Silent: true}) {
				t.Errorf("%s is told of the leader %+v", name, first)
			}
		}
		if _, err := c.Peer("c").Leader(ctx, "free"); !errors.Is(err, conch.ErrNotHeld) {
			t.Errorf("with a majority: got %v, want ErrNotHeld", err)
		}
		if err := hold.Unlock(); err != nil {
			t.Errorf("the lock was not held all the time: %v", err)
		}
	})
}
