package apitest

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/hold/option"
	"github.com/conchlock/conch/internal/testkit/holdkind"
)

// Another peer knows whether a holder stops, although neither its label nor its program shows that.
func TestHolderSaysWhetherItStops(t *testing.T) {
	t.Parallel()
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		c := kind.Cluster(t, 3)
		m, other := kind.Mutex(t, c.Client("a"), "x").With(conch.WithLabel("web1")), c.Client("b")
		run := func(stops bool, options ...conch.Option) {
			t.Helper()
			hold, err := m.Lock(t.Context(), options...)
			if err != nil {
				t.Fatal(err)
			}
			err = hold.Run(t.Context(), func(ctx context.Context) error {
				synctest.Wait()
				if v, err := other.Look(ctx, "x"); err != nil || v.Lock("x").Holder.StopsOnUnlock() != stops {
					t.Errorf("want %t of the holder: %+v, %v", stops, v.Lock("x").Holder, err)
				}
				h, err := other.History(ctx, "x")
				if err == nil && h.Job.Running.StopsOnUnlock() != stops {
					t.Errorf("want %t of the run: %+v", stops, h.Job.Running)
				}
				return err
			})
			if unlocked := hold.Unlock(); err != nil || unlocked != nil {
				t.Fatal(err, unlocked)
			}
		}
		run(true, conch.Once("1"), conch.WithProgram("backup"), option.Supervised())
		run(false, conch.Once("2"), conch.WithProgram("backup #12ab")) // A library's rerun inherits such a program.
	})
}

func TestHolderStillSaysWhetherItStopsAfterAMove(t *testing.T) {
	t.Parallel()
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		c := kind.Cluster(t, 3)
		remote := c.Client("a,b")
		for lock, starter := range map[string]conch.Option{"command": option.Supervised(), "program": conch.WithProgram("backup")} {
			if _, err := kind.Mutex(t, remote, lock).Lock(t.Context(), conch.WithLabel("web1"), conch.Once("1"), starter); err != nil {
				t.Fatal(err)
			}
		}
		c.Stop("a")
		<-time.After(time.Minute)
		v, err := c.Client("c").Look(t.Context(), "")
		if err != nil {
			t.Fatal(err)
		}
		for lock, stops := range map[string]bool{"command": true, "program": false} {
			// A long lease keeps the name of the peer at which it began.
			if h := v.Lock(lock).Holder; h == nil || h.StopsOnUnlock() != stops || h.Peer != "b" && kind != holdkind.Lease {
				t.Errorf("%s: want %t of a holder at b: %+v", lock, stops, h)
			}
		}
	})
}
