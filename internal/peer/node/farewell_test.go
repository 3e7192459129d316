package node_test

import (
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
)

// A peer that has shared a lock and stops in good order keeps nobody waiting for its lease.
func TestSharerStops(t *testing.T) {
	slot := algo.Share{Take: 1, Of: 2}
	stop := func(c *cluster, name algo.PeerName) {
		if err := c.nodes[name].Close(); err != nil {
			c.t.Fatal(err)
		}
		wait(roundTrip)
	}
	for name, voters := range map[string][]algo.PeerName{"voters": nil, "guests": {"a", "b", "c"}} {
		apart(t, name+", with the token", 5, voters, func(t *testing.T, c *cluster) {
			first := c.share("a", "x", slot)
			c.release(c.share("d", "x", slot))
			stop(c, "d")
			_, _ = c.tries("e", slot, nil, 1)
			writer := c.call(t.Context(), "b", "x", whole)
			if wait(10 * time.Second); !writer.waits() || first.Err() != nil {
				t.Errorf("the sharer that was inside is forgotten: its hold has the error %v", first.Err())
			}
		})
		apart(t, name+", on another's list", 5, voters, func(_ *testing.T, c *cluster) {
			first := c.share("d", "x", slot)
			second := c.share("e", "x", slot)
			c.release(first)
			stop(c, "d")
			c.release(second)
			h, _ := c.tries("e", whole, nil, 1)
			c.release(h)
		})
	}
}

// A voter that has missed the end of a term hears of it from another one.
func TestReleaseAroundALink(t *testing.T) {
	apart(t, "", 3, nil, func(_ *testing.T, c *cluster) {
		h := c.share("a", "x", whole)
		wait(roundTrip)
		c.sever("a", "c")
		wait(2500 * time.Millisecond) // The link is seen to be down, and c's vote still lasts.
		c.release(h)
		wait(1500 * time.Millisecond)
		_, _ = c.tries("c", whole, nil, 1)
	})
}
