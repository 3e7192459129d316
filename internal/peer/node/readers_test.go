package node_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/peer/node"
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

// However many machines read, a reader waits for at most three round trips, and a writer gets its turn.
func TestManyMachinesRead(t *testing.T) {
	const machines = 33
	many, three := longtest.Pick(12, 12, machines), []algo.PeerName{"a", "b", "c"}
	for _, x := range []struct {
		name              string
		voters            []algo.PeerName
		machines, callers int
		unlinked          bool
	}{
		{"three vote", three, longtest.Pick(many, machines, machines), 1, false},
		{"all vote", nil, many, 1, false},
		{"unlinked guests", three, many, 1, true},
		{"several callers", three, many, 4, false},
		{"few peers", nil, 3, many / 3, false},
	} {
		apart(t, x.name, x.machines+1, x.voters, func(t *testing.T, c *cluster) {
			if x.unlinked {
				c.separate(c.names[len(x.voters):])
			}
			// The first entries wait for an election. The term is renewed during the later ones.
			stop := c.readAll(c.names[:x.machines], x.callers, time.Now().Add(5*roundTrip))
			wait(3 * time.Second)
			waits := stop()
			median, longest := waits[len(waits)/2], waits[len(waits)-1]

			stop = c.readAll(c.names[:x.machines], x.callers, time.Now())
			wait(10 * roundTrip)
			began := time.Now()
			h := c.share(c.names[x.machines], "x", whole)
			writer := trips(began)
			c.release(h)
			stop()
			t.Logf("round trips: median %v and at most %v for %d readers, %v for the writer", median, longest, len(waits), writer)
			// A caller that has just missed its peer's request waits for that one and for the next.
			requests := float64(min(x.callers, 2))
			if median > requests || longest > 3*requests || writer > 7 {
				t.Error("that is too long")
			}
		})
	}
}

// The readers that wait for a writer enter together, and see its note. They keep the next writer out.
func TestReadersAfterWriter(t *testing.T) {
	const readers = 16
	for _, x := range []struct {
		name   string
		voters []algo.PeerName
		writer int
		want   float64
	}{
		{"all vote", nil, 0, 0.5},
		{"the writer votes", []algo.PeerName{"a", "b", "c"}, 0, 0.5},
		{"the writer has no vote", []algo.PeerName{"a", "b", "c"}, 3, 1},
	} {
		apart(t, x.name, 4+readers, x.voters, func(t *testing.T, c *cluster) {
			writer := c.share(c.names[x.writer], "x", whole)
			if err := setNote(writer, "hello"); err != nil {
				t.Fatal(err)
			}
			var calls []*call
			for _, name := range c.names[4:] {
				calls = append(calls, c.call(t.Context(), name, "x", reader))
			}
			wait(5 * roundTrip)
			began := time.Now()
			c.release(writer)
			var holds []*node.Hold
			for _, call := range calls {
				holds = append(holds, call.in(t))
			}
			if took := trips(began); took > x.want {
				t.Errorf("the last reader is inside after %v round trips, want %v", took, x.want)
			}
			next := c.call(t.Context(), "b", "x", whole)
			wait(6 * time.Second) // Their first leases end meanwhile.
			for _, h := range holds {
				c.wantNote(h, "hello")
				if wait(roundTrip); !next.waits() {
					t.Fatal("a writer is inside beside a reader")
				}
				c.release(h)
			}
			next.in(t)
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
