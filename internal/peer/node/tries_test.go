package node_test

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/peer/node"
	"github.com/conchlock/conch/internal/rpc/fault"
)

// roundTrip is that of a cluster over a distance.
const roundTrip = 40 * time.Millisecond

var whole algo.Share

// apart runs a test on peers that are a round trip apart. If voters are named, the cluster is open.
func apart(t *testing.T, name string, peers int, voters []algo.PeerName, test func(t *testing.T, c *cluster)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, "relay", peers, voters...)
			defer c.close()
			c.network.SetDelay(roundTrip/2, roundTrip/2)
			if voters != nil {
				for _, name := range c.names {
					c.meet(name) // As gossip does. A guest cannot link to one that it does not know.
				}
			}
			wait(6 * time.Second) // The voters of an open cluster abstain at first.
			test(t, c)
		})
	})
}

// trips returns the round trips since a time, to a tenth.
func trips(since time.Time) float64 {
	return float64(time.Since(since)*10/roundTrip) / 10
}

// tries checks the error of a try for lock x, and how many round trips it takes at most.
func (c *cluster) tries(name algo.PeerName, share algo.Share, want error, most float64) (*node.Hold, error) {
	c.t.Helper()
	began := time.Now()
	h, err := c.nodes[name].Acquire(c.t.Context(), "x", locker.Request{Share: share, Try: true})
	if took := trips(began); !errors.Is(err, want) || took > most {
		c.t.Errorf("a try at %s returns %v after %v round trips, want %v within %v", name, err, took, want, most)
	}
	return h, err
}

// sever cuts both directions of a link.
func (c *cluster) sever(a, b algo.PeerName) {
	c.network.Cut(a, b)
	c.network.Cut(b, a)
}

func TestTryIsAnswered(t *testing.T) {
	slot := algo.Share{Take: 1, Of: 2}
	apart(t, "a holder", 3, nil, func(t *testing.T, c *cluster) {
		h := c.share("a", "x", whole)
		_, err := c.tries("b", whole, fault.ErrTaken, 1)
		if !errors.Is(err, fault.ErrNotAcquired) || !slices.Equal(fault.WaitOf(err).Peers, []string{"a"}) {
			t.Errorf("%v does not name the holder", err)
		}
		_, _ = c.tries("c", reader, fault.ErrTaken, 1)
		_, _ = c.tries("a", reader, fault.ErrTaken, 0)
		wait(roundTrip)
		c.release(h)
		_, _ = c.tries("b", whole, nil, 1)
	})
	apart(t, "all at once", 5, nil, func(t *testing.T, c *cluster) {
		errs, began := make(chan error), time.Now()
		for _, name := range c.names {
			go func() {
				_, err := c.nodes[name].Acquire(t.Context(), "x", locker.Request{Try: true})
				errs <- err
			}()
		}
		taken := 0
		for range c.names {
			if err := <-errs; errors.Is(err, fault.ErrTaken) {
				taken++
			} else if err != nil {
				t.Error(err)
			}
		}
		if took := trips(began); taken != len(c.names)-1 || took > 2.5 { // Voters may have to ask for their votes back.
			t.Errorf("%d tries are told that the lock is taken, after %v round trips", taken, took)
		}
	})
	apart(t, "a reader", 3, nil, func(_ *testing.T, c *cluster) {
		c.share("a", "x", reader)
		_, _ = c.tries("b", whole, fault.ErrTaken, 1)
		_, _ = c.tries("c", reader, nil, 1)
	})
	apart(t, "slots", 4, nil, func(_ *testing.T, c *cluster) {
		first := c.share("a", "x", slot)
		c.share("b", "x", slot)
		_, _ = c.tries("c", slot, fault.ErrTaken, 2)
		_, _ = c.tries("d", algo.Share{Take: 1, Of: 3}, fault.ErrLimit, 2)
		c.release(first)
		_, _ = c.tries("c", slot, nil, 2)
	})
	apart(t, "a slot that was left without a word", 4, nil, func(_ *testing.T, c *cluster) {
		first := c.share("a", "x", slot)
		c.share("b", "x", slot)
		c.release(first)
		_, _ = c.tries("c", slot, nil, 2)
	})
	apart(t, "behind a waiter", 4, nil, func(t *testing.T, c *cluster) {
		h := c.share("a", "x", reader)
		writer := c.call(t.Context(), "b", "x", whole)
		wait(3 * roundTrip)
		_, _ = c.tries("c", reader, fault.ErrTaken, 2)
		late := c.call(t.Context(), "d", "x", reader)
		wait(roundTrip)
		_, _ = c.tries("d", reader, fault.ErrTaken, 2)
		c.release(h)
		c.release(writer.in(t))
		late.in(t)
	})
	apart(t, "without a vote", 5, []algo.PeerName{"a", "b", "c"}, func(_ *testing.T, c *cluster) {
		h := c.share("d", "x", whole)
		_, _ = c.tries("e", whole, fault.ErrTaken, 2)
		_, _ = c.tries("a", whole, fault.ErrTaken, 1)
		wait(roundTrip)
		c.release(h)
		_, _ = c.tries("e", whole, nil, 3)
	})
}

// The voters in between carry a try, its answer and the token, whether or not the peers have
// noticed that their link is down.
func TestTryAroundALink(t *testing.T) {
	const most = 5 // The try is repeated after two and a half round trips.
	for name, notice := range map[string]time.Duration{"just cut": 0, "cut for long": 10 * time.Second} {
		apart(t, name, 3, nil, func(_ *testing.T, c *cluster) {
			h := c.share("a", "x", whole)
			c.sever("a", "c")
			wait(notice)
			_, _ = c.tries("c", whole, fault.ErrTaken, most)
			c.release(h)
			_, _ = c.tries("c", whole, nil, most)
		})
	}
}

// Silence is not taken for a holder.
func TestTryCannotTell(t *testing.T) {
	const most = float64(locker.TryFor) / float64(roundTrip)
	apart(t, "the last user has died", 3, nil, func(_ *testing.T, c *cluster) {
		c.release(c.share("a", "x", whole))
		c.crash("a")
		_, _ = c.tries("b", whole, fault.ErrCannotTell, most)
	})
	apart(t, "all abstain", 3, nil, func(t *testing.T, c *cluster) {
		for _, name := range c.names {
			c.crash(name)
			c.start(name)
			wait(time.Second)
		}
		c.call(t.Context(), "c", "x", whole)
		_, _ = c.tries("c", whole, fault.ErrCannotTell, 0)
	})
	apart(t, "no majority", 3, nil, func(t *testing.T, c *cluster) {
		c.crash("a")
		c.crash("b")
		wait(10 * time.Second)
		_, _ = c.tries("c", whole, fault.ErrCannotTell, most)
		c.call(t.Context(), "c", "x", whole)
		_, _ = c.tries("c", whole, fault.ErrCannotTell, 0)
	})
}
