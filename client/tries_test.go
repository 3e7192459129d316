package client_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/conchtest"
)

// A peer and a client tell "taken" from "cannot tell" alike.
func TestTryOutcomes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.New(t, 3)
		fails := func(want, other error) {
			t.Helper()
			for _, locks := range []conch.Locks{cluster.Peer("b"), cluster.Client("c")} {
				_, one := locks.Mutex("x").TryLock(t.Context())
				_, all := conch.TryLockAll(t.Context(), locks.Mutex("x"), locks.Mutex("free"))
				for _, err := range []error{one, all} {
					if !errors.Is(err, want) || errors.Is(err, other) || !errors.Is(err, conch.ErrNotAcquired) {
						t.Errorf("%T: got %v, want %v", locks, err, want)
					}
				}
			}
		}
		must(cluster.Client("a", func(c *client.Config) { c.Eager = true }).Mutex("x").Lock(t.Context()))
		fails(conch.ErrTaken, conch.ErrCannotTell)
		cluster.Crash("a")
		fails(conch.ErrCannotTell, conch.ErrTaken)
		check(must(conch.TryLockAll(t.Context(), cluster.Peer("b").Mutex("free"))).Unlock())
	})
}

// The peer that a hold has left does not say that the lock is taken once the hold has ended.
func TestTryAfterMove(t *testing.T) {
	inNetwork(t, "moved", func(t *testing.T, n *network) {
		hold := must(n.client("a,b", client.Config{Eager: true}).Mutex("x").Lock(t.Context()))
		n.drop(time.Hour, "a")
		check(hold.SetNote(t.Context(), []byte("it has moved")))
		check(hold.Unlock())
		synctest.Wait()
		for _, name := range []string{"c", "a"} {
			check(must(n.Peer(name).Mutex("x").TryLock(t.Context())).Unlock())
		}
	})
}
