package node_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/locker"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// readAll lets so many callers at each of these peers read lock x again and again. The function
// that it returns stops them, and returns the waits that began at from or later, in round trips, sorted.
func (c *cluster) readAll(names []algo.PeerName, callers int, from time.Time) (stop func() []float64) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var (
		readers sync.WaitGroup
		mu      sync.Mutex
		waits   []float64
	)
	for _, name := range slices.Repeat(names, callers) {
		readers.Go(func() {
			for {
				began := time.Now()
				h, err := c.nodes[name].Acquire(ctx, "x", locker.Request{Share: reader})
				if err != nil {
					return
				}
				if !began.Before(from) {
					mu.Lock()
					waits = append(waits, trips(began))
					mu.Unlock()
				}
				wait(roundTrip / 4)
				c.release(h)
			}
		})
	}
	return func() []float64 {
		cancel()
		readers.Wait()
		slices.Sort(waits)
		return waits
	}
}

// The token visits the machines that read one after the other. A visit takes half a round trip, or a
// whole one between guests that cannot reach each other. A caller waits for one round of the token,
// or for two if it has just missed its peer's turn (rule 40).
func TestManyMachinesRead(t *testing.T) {
	many, three := longtest.Pick(12, 12, 33), []algo.PeerName{"a", "b", "c"}
	for _, x := range []struct {
		name              string
		voters            []algo.PeerName
		machines, callers int
		visit             float64
	}{
		{"voters", nil, many, 1, 0.5},
		{"guests", three, many, 1, 0.5},
		{"unlinked guests", three, many, 1, 1},
		{"several callers", three, many, 4, 1},
		{"few peers", nil, 3, many / 3, 0.5},
	} {
		apart(t, x.name, len(x.voters)+x.machines+1, x.voters, func(t *testing.T, c *cluster) {
			users := c.names[len(x.voters):]
			var linking time.Duration
			if x.visit == 1 {
				c.separate(users)
			} else if x.voters != nil {
				linking = 10 * time.Second // New links are rationed (rule 56).
			}
			stop := c.readAll(users[1:], x.callers, time.Now().Add(linking))
			wait(linking + 5*time.Second) // The term has to be renewed meanwhile.
			began := time.Now()
			h := c.share(users[0], "x", whole)
			writer := trips(began)
			c.release(h)
			wait(10 * roundTrip)
			waits := stop()
			median, longest := waits[len(waits)/2], waits[len(waits)-1]
			t.Logf("round trips: median %v and at most %v for %d readers, %v for the writer", median, longest, len(waits), writer)
			round, slowest, rounds := x.visit*float64(x.machines), float64(x.machines+5), float64(min(x.callers, 2))
			// Now and then a visit waits for a renewal, or two guests change places and lack a link.
			if median > rounds*(1.25*round+2) || longest > rounds*slowest || writer > slowest {
				t.Error("that is too long")
			}
			if writer < round-3 {
				t.Error("the writer has overtaken readers that had asked long before it")
			}
		})
	}
}

// separate cuts all links among these peers.
func (c *cluster) separate(names []algo.PeerName) {
	for i, a := range names {
		for _, b := range names[:i] {
			c.sever(a, b)
		}
	}
}

// Two guests that contend make a link, over which the token goes in one message.
func TestGuestsHandOver(t *testing.T) {
	apart(t, "in turns", 5, []algo.PeerName{"a", "b", "c"}, func(t *testing.T, c *cluster) {
		h := c.share("d", "x", whole)
		for _, name := range []algo.PeerName{"e", "d", "e", "d"} {
			var left time.Time
			var leaves sync.WaitGroup
			leaves.Go(func() {
				wait(10 * roundTrip)
				left = time.Now()
				c.release(h)
			})
			next := c.share(name, "x", whole)
			leaves.Wait()
			if took := trips(left); took != 0.5 {
				t.Errorf("%s enters after %v round trips, want 0.5", name, took)
			}
			h = next
		}
		c.release(h)
	})
}
