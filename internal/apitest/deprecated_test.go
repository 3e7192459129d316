//lint:file-ignore SA1019 These tests keep the deprecated functions working.

package apitest

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/hold/locker"
)

// The old forms of AskHolder and EndHold do what they did: with token 0, End ends whichever
// hold there is.
func TestAskAndEnd(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := cluster(t, 1, "")[0]
		for _, any := range []bool{false, true} {
			hold, err := p.Mutex("x").Lock(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			if _, err := p.Ask(t.Context(), "x", "me", "please"); err != nil {
				t.Error(err)
			}
			if by, reason := hold.AskedBy(); by != "me" || reason != "please" {
				t.Errorf("asked by %q, %q", by, reason)
			}
			token := hold.Token()
			if any {
				token = 0
			}
			if _, err := p.End(t.Context(), "x", token, "me", "now"); err != nil {
				t.Error(err)
			}
			if err := hold.Unlock(); !errors.Is(err, conch.ErrLost) || !strings.Contains(err.Error(), "me forced an unlock: now") {
				t.Errorf("token %d: %v", token, err)
			}
		}
	})
}

// busy is a Source whose locks are all in use.
type busy struct{}

func (busy) Acquire(context.Context, string, locker.Request) (locker.Hold, error) {
	return nil, conch.ErrNotAcquired
}

func TestMutexOf(t *testing.T) {
	t.Parallel()
	m := conch.MutexOf(busy{}, " x ")
	if _, err := m.TryLock(t.Context()); m.Name() != "x" || !errors.Is(err, conch.ErrNotAcquired) {
		t.Errorf("%q: %v", m.Name(), err)
	}
}
