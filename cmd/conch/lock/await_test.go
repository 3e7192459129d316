package lock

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
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/virtual"
)

// interruptStart returns a client whose next write hangs. The client then loses its peer for a minute, and
// its holds with it.
func interruptStart(t *testing.T) *client.Client {
	cluster := conchtest.New(t, 1)
	c := cluster.Client("a")
	if err := c.Mutex("x").Do(t.Context(), func(context.Context, conch.Token) error { return nil }, conch.Once("yesterday")); err != nil {
		t.Fatal(err)
	}

	env.Open(cluster).SetDiskFault("a", virtual.Hung)
	time.AfterFunc(time.Second, func() {
		cluster.CutClient(c)
		env.Open(cluster).SetDiskFault("a", virtual.NoFault)
	})
	heal := time.AfterFunc(time.Minute, func() { cluster.HealClient(c) })
	t.Cleanup(func() { heal.Stop() })
	return c
}

func TestStartThatLosesItsPeer(t *testing.T) {
	for _, job := range []string{"--once today --attempts 2", "--once today --attempts 2 --and y"} {
		t.Run(job+"/asks again", func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				err := waitAsCommand(t.Context(), interruptStart(t), "lock", strings.Fields(job))
				if took := time.Since(began); err != nil || took < time.Minute {
					t.Errorf("after %s: %v", took, err)
				}
			})
		})

		t.Run(job+"/keeps its cause after the wait", func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				err := waitAsCommand(t.Context(), interruptStart(t), "lock", strings.Fields(job+" --wait 2s"))
				if !errors.Is(err, conch.ErrNotAcquired) || !errors.Is(err, client.ErrPeerFailed) {
					t.Fatalf("got %v", err)
				}

				text := new(contender).notAcquired(t.Context(), err).Error()
				if !strings.Contains(text, conch.ErrNoRecord.Error()) {
					t.Errorf("the message is %q", text)
				}
			})
		})
	}
}

// The command has x and waits for y when it loses its peer.
func TestLostLockIsTakenAgainBeforeTheCommandStarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.New(t, 1)
		c := cluster.Client("a")
		other, err := cluster.Peer("a").Mutex("y").Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(time.Second, func() { cluster.CutClient(c) })
		defer time.AfterFunc(time.Minute, func() {
			cluster.HealClient(c)
			_ = other.Unlock() // Otherwise the command does not get y.
		}).Stop()

		if err := waitAsCommand(t.Context(), c, "lock", strings.Fields("--and y --wait 2m")); err != nil {
			t.Fatal(err)
		}
		if _, err := cluster.Peer("a").Mutex("x").TryLock(t.Context()); !errors.Is(err, conch.ErrTaken) {
			t.Errorf("the command does not have x: %v", err)
		}
	})
}
