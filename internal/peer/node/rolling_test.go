package node_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/conchlock/conch/algo/roster"
	"github.com/conchlock/conch/internal/hold/locker"
)

// Voters are restarted one after the other while somebody is inside and others
// wait: the hold goes on. In good order they may follow each other at once,
// because each takes its votes along; after crashes, as long as no second one
// goes before the first grants leases again.
func TestRollingRestarts(t *testing.T) {
	for _, way := range []struct {
		name  string
		crash bool
		pause time.Duration // between two restarts
	}{
		{"in good order", false, 100 * time.Millisecond},
		{"after crashes", true, 10 * time.Second},
	} {
		bubble(t, way.name, func(t *testing.T) {
			c := newCluster(t, "relay", 3)
			defer c.close()
			wait(time.Second)
			hold, err := c.nodes["a"].Acquire(t.Context(), "x", locker.Request{})
			if err != nil {
				t.Fatal(err)
			}
			for range 4 {
				for _, name := range c.names[1:] {
					if way.crash {
						c.crash(name)
					} else if err := c.nodes[name].Close(); err != nil {
						t.Fatal(err)
					}
					c.start(name)
					wait(way.pause)
				}
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
				if h, err := c.nodes["b"].Acquire(ctx, "x", locker.Request{}); err == nil {
					t.Errorf("b is inside with token %d, and so is a", h.Token())
				}
				cancel()
			}
			if err := hold.Release(); err != nil {
				t.Errorf("the hold did not last: %v", err)
			}
		})
	}
}

// Each algorithm's process says when it stops in good order, and only then.
func TestStopIsKept(t *testing.T) {
	each(t, 2, func(t *testing.T, c *cluster) {
		wait(10 * time.Second) // relay abstains no more
		c.nodes["a"].Fail(errors.New("broken"))
		for _, name := range c.names {
			if err := c.nodes[name].Close(); err != nil {
				t.Fatal(err)
			}
		}
		if a, b := c.disks["a"], c.disks["b"]; a.stopped || !b.stopped || b.kept != roster.Leases(c.algorithm) {
			t.Errorf("after a failure the stop is kept %v; in good order %v, with promises %v", a.stopped, b.stopped, b.kept)
		}
	})
}

// A voter that stops in good order while it still abstains does not know all that
// binds it: a holder may live by what it promised before it crashed. So it does
// not vote at once when it is started again.
func TestStopWhileAbstaining(t *testing.T) {
	bubble(t, "", func(t *testing.T) {
		c := newCluster(t, "relay", 3)
		defer c.close()
		wait(time.Second)
		c.crash("b")
		c.start("b")
		wait(time.Second)
		if err := c.nodes["b"].Close(); err != nil {
			t.Fatal(err)
		}
		c.start("b")
		wait(100 * time.Millisecond)
		if left := c.nodes["b"].Status().Abstains; left < 4*time.Second {
			t.Errorf("b abstains for %v", left)
		}
	})
}
