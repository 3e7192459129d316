package node_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/lab/longtest"
	"github.com/conchlock/conch/internal/locker"
)

// readAll lets so many callers at each of these peers read lock x again and again. The function
// that it returns stops them, and returns their waits in round trips, sorted.
func (c *cluster) readAll(names []algo.PeerName, callers int) (stop func() []float64) {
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
				mu.Lock()
				waits = append(waits, trips(began))
				mu.Unlock()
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

// The token visits the machines that read one after the other, and a visit takes a round trip at
// most. A caller waits for one round of it, or for two if it has just missed its peer's turn (rule 40).
func TestManyMachinesRead(t *testing.T) {
	machines := longtest.Pick(12, 12, 33)
	for _, x := range []struct {
		name    string
		voters  []algo.PeerName
		callers int
	}{
		{"voters", nil, 1},
		{"guests", []algo.PeerName{"a", "b", "c"}, 1},
		{"several callers", []algo.PeerName{"a", "b", "c"}, 4},
	} {
		apart(t, x.name, machines+len(x.voters), x.voters, func(t *testing.T, c *cluster) {
			stop := c.readAll(c.names[len(x.voters)+1:], x.callers)
			wait(3 * time.Second) // The term has to be renewed meanwhile.
			began := time.Now()
			h := c.share(c.names[len(x.voters)], "x", whole)
			writer := trips(began)
			c.release(h)
			wait(10 * roundTrip)
			waits := stop()
			median, longest := waits[len(waits)/2], waits[len(waits)-1]
			t.Logf("round trips: median %v and at most %v for %d readers, %v for the writer", median, longest, len(waits), writer)
			if round := float64(machines + 5); longest > float64(min(x.callers, 2))*round || writer > round {
				t.Error("that is too long")
			}
		})
	}
}
