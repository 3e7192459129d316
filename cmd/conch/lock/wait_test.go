package lock

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/server/session"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/virtual"
)

// The disks stall for longer than --wait, and than a command that gives up would try to undo its start.
func TestWaitCostsNoAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.New(t, 1)
		c := cluster.Client("a")
		if err := c.Mutex("x").Do(t.Context(), func(context.Context, conch.Token) error { return nil }, conch.Once("yesterday")); err != nil {
			t.Fatal(err)
		}

		env.Open(cluster).SetDiskFault("a", virtual.Hung)
		time.AfterFunc(8*time.Second, func() { env.Open(cluster).SetDiskFault("a", virtual.NoFault) })
		if err := waitAsCommand(t.Context(), c, "lock", strings.Fields("--once today --attempts 1 --wait 2s")); err != nil {
			t.Error(err)
		}
	})
}

func TestWaitCoversAllLocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.New(t, 1)
		for name, kept := range map[string]time.Duration{"w": time.Second, "y": time.Hour} {
			hold, err := cluster.Peer("a").Mutex(name).Lock(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			defer time.AfterFunc(kept, func() { _ = hold.Unlock() }).Stop()
		}

		began := time.Now()
		err := waitAsCommand(t.Context(), cluster.Client("a"), "lock", strings.Fields("--and w --and y --wait 2s"))
		if took := time.Since(began); !errors.Is(err, conch.ErrNotAcquired) || !strings.Contains(err.Error(), "within 2s") || took != 2*time.Second {
			t.Errorf("after %s: %v", took, err)
		}
	})
}

// conch lead stays a candidate while its peer has no room, and says so once.
func TestLeadAwaitsRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.New(t, 1).Client("a")
		var last *conch.Hold
		for i := range session.MaxRequests {
			var err error
			if last, err = c.Mutex(fmt.Sprint(i)).Lock(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		time.AfterFunc(30*time.Second, func() { _ = last.Unlock() })

		var said strings.Builder
		p, err := parse(t.Context(), &said, "x", nil)
		if err != nil {
			t.Fatal(err)
		}
		p.request.options = append(p.request.options, conch.AsLeader())
		w := leadWork{contender: p.contend(c)}
		if _, err := w.acquire(t.Context()); err != nil || strings.Count(said.String(), "will keep trying") != 1 {
			t.Errorf("%v, after saying %q", err, said.String())
		}
	})
}
