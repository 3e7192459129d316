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
	"github.com/conchlock/conch/internal/node"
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

// However many machines read, a reader waits for a round trip or two, and a writer gets its turn.
func TestReadersEnterTogether(t *testing.T) {
	machines := longtest.Pick(12, 12, 33)
	for _, x := range []struct {
		name    string
		voters  []algo.PeerName
		callers int
		median  float64
	}{
		{"voters", nil, 1, 1},
		{"guests", []algo.PeerName{"a", "b", "c"}, 1, 1},
		{"several callers", []algo.PeerName{"a", "b", "c"}, 4, 2},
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
			if median > x.median || longest > 8 || writer > 7 {
				t.Error("that is too long")
			}
		})
	}
}

// An admitted reader sees the last writer's memo, and keeps the next writer out for as long as it stays.
func TestAdmittedReader(t *testing.T) {
	apart(t, "", 4, nil, func(t *testing.T, c *cluster) {
		writer := c.share("a", "x", whole)
		if err := setNote(writer, "hello"); err != nil {
			t.Fatal(err)
		}
		calls := []*call{c.call(t.Context(), "b", "x", reader), c.call(t.Context(), "c", "x", reader)}
		wait(roundTrip)
		began := time.Now()
		c.release(writer)
		holds := []*node.Hold{calls[0].in(t), calls[1].in(t)}
		if took := trips(began); took > 0.5 {
			t.Errorf("the readers are inside after %v round trips, want 0.5", took)
		}
		next := c.call(t.Context(), "d", "x", whole)
		for _, h := range holds {
			c.wantNote(h, "hello")
			if wait(10 * time.Second); !next.waits() {
				t.Fatal("a writer is inside beside a reader")
			}
			c.release(h)
		}
		next.in(t)
	})
}
