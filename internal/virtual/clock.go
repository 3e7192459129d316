package virtual

import (
	"sync"

	"github.com/conchlock/conch/algo"
)

// machineClock is the clock by which the peer of one machine counts leases.
type machineClock struct {
	world *World

	mu           sync.Mutex
	ppm          int64
	since, shown algo.Instant // the world's time and the machine's when the rate was set
}

func (c *machineClock) at(now algo.Instant) algo.Instant {
	passed := now.Sub(c.since)
	return c.shown.Add(passed + algo.Duration(float64(passed)*float64(c.ppm)/1e6))
}

func (c *machineClock) now() algo.Instant {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.at(c.world.Now())
}

func (w *World) clock(machine string) *machineClock {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.clocks[machine] == nil {
		w.clocks[machine] = &machineClock{world: w}
	}
	return w.clocks[machine]
}

// SetDrift makes a machine's clock gain on Now, in parts per million. With a negative number the clock
// is slow. The timers of package time keep their speed.
func (w *World) SetDrift(machine string, ppm int64) {
	c := w.clock(machine)
	c.mu.Lock()
	defer c.mu.Unlock()
	now := w.Now()
	c.shown = c.at(now)
	c.since, c.ppm = now, ppm
}
