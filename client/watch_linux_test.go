package client_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/view"
)

// A peer sees the death of a process on its machine, so a watch need not wait for the hold to move.
func TestWatchDropsAHolderThatIsKnownToBeDead(t *testing.T) {
	t.Parallel()
	peers, addrs := peersOf(t, 1, time.Hour)
	p := startProgram(t, "eager "+addrs[0])
	heldUntil(t, p)

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	errNobody := errors.New("nobody leads")
	err := dial(t, client.Config{Addr: addrs[0]}).WatchLeader(ctx, "x", func(h view.Holder) error {
		switch {
		case h.Silent:
			return errors.New("the leader is silent")
		case h.Token == 0:
			return errNobody
		}
		p.Kill()
		return nil
	})
	if !errors.Is(err, errNobody) {
		t.Errorf("the watch ends with %v", err)
	}
	if _, err := peers[0].Leader(ctx, "x"); !errors.Is(err, conch.ErrNotHeld) {
		t.Errorf("a single call returns %v", err)
	}
}
