package apitest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/testkit/holdkind"
)

// A peer and a client refuse in the same way what the algorithm cannot do.
func TestUnsupportedErrors(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.New(t, 1, func(cfg *conch.Config) { cfg.Algorithm = "lamport" })
		var texts []string
		for _, locks := range []conch.Locks{c.Peer("a"), c.Client("a")} {
			hold, err := locks.Mutex("x").Lock(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			note, downgrade := hold.SetNote(t.Context(), nil), hold.Downgrade()
			_, read := locks.RWMutex("y").RLock(t.Context())
			all := errors.Join(note, downgrade, read)
			if !errors.Is(note, conch.ErrNotesUnsupported) || !errors.Is(downgrade, conch.ErrNotShared) || !errors.Is(read, conch.ErrNotShared) {
				t.Fatalf("%T: %v", locks, all)
			}
			texts = append(texts, all.Error())
			unlock(t, hold)
		}
		if texts[0] != texts[1] {
			t.Errorf("the peer says\n%s\nand the client\n%s", texts[0], texts[1])
		}
	})
}

func TestNoteNamesVoters(t *testing.T) {
	t.Parallel()
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		c := kind.Cluster(t, 3)
		for _, locks := range []conch.Locks{c.Peer("a"), c.Client("a")} {
			hold, err := kind.Mutex(t, locks, fmt.Sprintf("%T", locks)).Lock(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			c.Cut("a")
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			err = hold.SetNote(ctx, []byte("late"))
			cancel()
			if failed, ok := errors.AsType[*conch.LockError](err); !ok || !errors.Is(err, context.DeadlineExceeded) || !slices.Equal(failed.WaitsFor, []string{"b", "c"}) {
				t.Errorf("%T: got %#v: %v", locks, failed, err)
			}
			c.Heal()
		}
	})
}

// A function that returns the cause of its context does not make Do report the loss twice.
func TestDoReportsALossOnce(t *testing.T) {
	t.Parallel()
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		c := kind.Cluster(t, 3)
		for _, locks := range []conch.Locks{c.Peer("a"), c.Client("a")} {
			err := kind.Mutex(t, locks, "x").Do(t.Context(), func(ctx context.Context, _ conch.Token) error {
				c.Cut("a")
				<-ctx.Done()
				return fmt.Errorf("row 4: %w", context.Cause(ctx))
			})
			if !errors.Is(err, conch.ErrLost) || strings.Count(err.Error(), conch.ErrLost.Error()) != 1 || !strings.HasPrefix(err.Error(), "row 4") {
				t.Errorf("%T: %v", locks, err)
			}
			c.Heal()
		}
	})
}
