package client_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/conchtest"
)

// holder is a client that holds lock x at the first of two peers, with TTLs so long that
// no sign of life comes: news is pushed, also in the first moments.
func holder(t *testing.T) (peers []*conch.Peer, hold *conch.Hold) {
	cluster := conchtest.New(t, 2, func(cfg *conch.Config) { cfg.TTL = time.Hour })
	c := cluster.Client("a", func(cfg *client.Config) { cfg.TTL = time.Hour })
	hold, err := c.Mutex("x").Lock(t.Context(), conch.WithLabel("a program"))
	if err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	t.Cleanup(func() {
		if took := time.Since(began); took > time.Minute {
			t.Errorf("the news took %s, so it was not pushed", took)
		}
	})
	return cluster.Peers(), hold
}

// A client's hold is asked to give way, from another peer, and nothing comes of it.
func TestAsked(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		peers, hold := holder(t)
		h, err := peers[1].AskHolder(t.Context(), "x", conch.Request{By: "root@b", Reason: "the disk is needed"})
		if err != nil || h.Label != "a program" {
			t.Fatalf("%+v, %v", h, err)
		}
		<-hold.Asked()
		if by, reason := hold.AskedBy(); by != "root@b" || reason != "the disk is needed" {
			t.Errorf("asked by %q: %q", by, reason)
		}
		if err := hold.Unlock(); err != nil {
			t.Error(err)
		}
		if _, err := peers[1].AskHolder(t.Context(), "x", conch.Request{By: "root@b"}); !errors.Is(err, conch.ErrNotHeld) {
			t.Errorf("a lock that nobody holds: %v", err)
		}
	})
}

// A client's hold is ended: it is told why, and the lock goes on when it has left.
func TestTold(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		peers, hold := holder(t)
		if _, err := peers[1].EndHold(t.Context(), "x", hold.Token(), conch.Request{By: "root@b", Reason: "it hangs"}); err != nil {
			t.Fatal(err)
		}
		<-hold.Context().Done()
		cause := context.Cause(hold.Context())
		if !errors.Is(cause, conch.ErrLost) || !strings.Contains(cause.Error(), "root@b forced an unlock: it hangs") {
			t.Errorf("the context's cause is %v", cause)
		}
		if by, reason := hold.AskedBy(); by != "root@b" || reason != "it hangs" {
			t.Errorf("told by %q: %q", by, reason)
		}
		if err := hold.Unlock(); !errors.Is(err, conch.ErrLost) {
			t.Errorf("Unlock: %v", err)
		}
		next, err := peers[1].Mutex("x").Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		check(next.Unlock())
	})
}

// Whoever unlocks a hold that was ended a moment before, of which the news has not come
// yet, hears of it then.
func TestToldLate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		peers, hold := holder(t)
		if _, err := peers[1].EndHold(t.Context(), "x", hold.Token(), conch.Request{By: "root@b", Reason: "it hangs"}); err != nil {
			t.Fatal(err)
		}
		if err := hold.Unlock(); !errors.Is(err, conch.ErrLost) {
			t.Errorf("Unlock: %v", err)
		}
	})
}
