package apitest

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/view"
)

// A waiter is told who holds the lock, although the holder has set no label. When its peer is cut
// off, it is told that instead.
func TestWaitIsExplained(t *testing.T) {
	t.Parallel()
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	for kind, at := range map[string]func(*conchtest.Cluster, string) conch.Locks{
		"peer":   func(c *conchtest.Cluster, name string) conch.Locks { return c.Peer(name) },
		"client": func(c *conchtest.Cluster, name string) conch.Locks { return c.Client(name) },
	} {
		t.Run(kind, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := conchtest.New(t, 3)
				hold, err := at(c, "b").Mutex("x").Lock(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				defer hold.Unlock()
				waiter := at(c, "a")
				explained := func(wait time.Duration) string {
					var seen atomic.Pointer[view.Lock]
					ctx, cancel := context.WithTimeout(t.Context(), wait)
					defer cancel()
					if _, err := waiter.Mutex("x").Lock(ctx, conch.WithProgress(func(_ int, l view.Lock) { seen.Store(&l) })); err == nil || seen.Load() == nil {
						t.Fatalf("Lock returned %v, and reported %v", err, seen.Load())
					}
					return seen.Load().Explain(time.Now())
				}
				got := explained(3 * time.Second)
				if !strings.HasPrefix(got, "held by ") || !strings.Contains(got, fmt.Sprintf("@%s (process %d, ", host, os.Getpid())) || !strings.HasSuffix(got, ") at peer b for 3s") {
					t.Errorf("behind a holder: %s", got)
				}
				c.Cut("a")
				if got := explained(time.Minute); got != "no majority: b and c are down" {
					t.Errorf("cut off: %s", got)
				}
				c.Heal()
			})
		})
	}
}
