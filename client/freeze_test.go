package client_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/client"
)

// A serverless platform freezes a program between its requests, and a NAT forgets its connection.
func TestFirstCallAfterFreeze(t *testing.T) {
	for name, lock := range map[string]func(context.Context, *conch.Mutex) (*conch.Hold, error){
		"try": func(ctx context.Context, m *conch.Mutex) (*conch.Hold, error) { return m.TryLock(ctx) },
		"short wait": func(ctx context.Context, m *conch.Mutex) (*conch.Hold, error) {
			return m.Lock(ctx, conch.WithWait(ttl/10))
		},
	} {
		inNetwork(t, name, func(t *testing.T, n *network) {
			var frozen atomic.Int64
			clock := n.on.Clock
			n.on.Clock = func() algo.Instant { return clock() + algo.Instant(frozen.Load()) }
			m := n.client("a", client.Config{}).Mutex("x")
			check(must(m.Lock(t.Context())).Unlock())
			<-time.After(ttl / 100)

			n.drop(time.Millisecond, "a")
			<-time.After(time.Millisecond)
			frozen.Store(int64(time.Hour))

			began := time.Now()
			hold, err := lock(t.Context(), m)
			if took := time.Since(began); err != nil || took > ttl/10 {
				t.Fatalf("the first call returns %v after %s", err, took)
			}
			check(hold.Unlock())
		})
	}
}

// A caller must learn why the search fails, and not go on with the connection from before the freeze.
func TestOutageAfterFreeze(t *testing.T) {
	inNetwork(t, "a is down", func(t *testing.T, n *network) {
		var frozen atomic.Int64
		clock := n.on.Clock
		n.on.Clock = func() algo.Instant { return clock() + algo.Instant(frozen.Load()) }
		c := n.client("a", client.Config{})
		check(client.OpenSession(t.Context(), c))
		<-time.After(ttl / 100)

		n.Crash("a")
		frozen.Store(int64(time.Hour))
		<-time.After(2 * ttl)
		if err := client.OpenSession(t.Context(), c); !errors.Is(err, client.ErrNoPeer) {
			t.Errorf("got %v, want ErrNoPeer", err)
		}
	})
}
