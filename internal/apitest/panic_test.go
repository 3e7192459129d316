package apitest

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/holdkind"
)

// panicInJob runs a job that calls before, and then panics.
func panicInJob(t *testing.T, m *conch.Mutex, before func()) {
	t.Helper()
	defer func() {
		if got := recover(); got != "mine" {
			t.Errorf("the caller has recovered %v", got)
		}
	}()
	_ = m.Do(t.Context(), func(context.Context, conch.Token) error { before(); panic("mine") }, conch.Once("1"))
}

func TestPanicOfJobIsRecorded(t *testing.T) {
	t.Parallel()
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		c := kind.Cluster(t, 3)
		for name, from := range map[string]conch.Locks{"peer": c.Peer("a"), "client": c.Client("a")} {
			panicInJob(t, kind.Mutex(t, from, name), func() {})
			if h, err := c.Peer("b").History(t.Context(), name); err != nil || len(h.Runs) != 1 || !strings.Contains(h.Runs[0].Error, "panicked") {
				t.Errorf("%s: got %+v, %v", name, h, err)
			}
		}
	})
}

func TestPanicOfJobGoesOnWithFullDisks(t *testing.T) {
	t.Parallel()
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		c := kind.Cluster(t, 3)
		var panicked time.Time
		panicInJob(t, kind.Mutex(t, c.Client("a"), "x"), func() {
			env.Open(c).SetFull("b", true)
			env.Open(c).SetFull("c", true)
			panicked = time.Now()
		})
		if took := time.Since(panicked); took > 45*time.Second {
			t.Errorf("the panic was held up for %v", took)
		}
	})
}
