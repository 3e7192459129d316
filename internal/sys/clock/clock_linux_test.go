package clock

import (
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/conchlock/conch/algo"
)

// kernel simulates the clocks of a machine. Between any two readings time passes, sometimes
// the machine sleeps, somebody sets the wall clock, or steers it, and the monotonic clock with it.
type kernel struct {
	random                       *rand.Rand
	raw, monotonic, asleep, step int64
	steered                      float64
	meanwhile                    func() // what another thread does while one reads the raw clock
}

func (k *kernel) read(id int32) int64 {
	if id == unix.CLOCK_MONOTONIC_RAW {
		defer k.meanwhile()
	}
	defer k.pass()
	switch id {
	case unix.CLOCK_MONOTONIC_RAW:
		return k.raw
	case unix.CLOCK_MONOTONIC:
		return k.monotonic
	case unix.CLOCK_BOOTTIME:
		return k.monotonic + k.asleep
	}
	panic("no such clock")
}

func (k *kernel) free() (monotonic, wall int64) {
	defer k.pass()
	monotonic = k.monotonic
	k.pass()
	return monotonic, 2*virtual + k.monotonic + k.asleep + k.step
}

func (k *kernel) pass() {
	passed := k.random.Int64N(500)
	switch k.random.IntN(400) {
	case 0:
		k.asleep += int64(time.Millisecond) << k.random.IntN(20)
	case 1:
		k.step += k.random.Int64N(int64(2*time.Hour)) - int64(time.Hour)
	case 2:
		k.steered = k.random.Float64()/5 - 0.1
	case 3:
		passed = k.random.Int64N(int64(time.Second)) // other threads run
	}
	k.raw += passed
	k.monotonic += passed + int64(float64(passed)*k.steered)
}

// now is what the clock should read.
func (k *kernel) now() algo.Instant { return algo.Instant(k.raw + k.asleep) }

// A reading is what the clock has read during the call, whatever happens between the
// readings that it is made of, and no less than one that any thread has made before.
func TestAwake(t *testing.T) {
	for seed := range uint64(400) {
		k := &kernel{random: rand.New(rand.NewPCG(seed, 0)), asleep: -int64(time.Hour) * int64(seed%2)} // as in a time namespace
		c := awake{read: k.read, free: k.free}
		const little = algo.Duration(200 * time.Microsecond) // moved, a fifth of carried, and the precision of what is measured
		latest := algo.Instant(math.MinInt64)
		inside := false
		k.meanwhile = func() {
			if !inside && k.random.IntN(4) == 0 {
				inside = true
				latest = max(latest, c.now())
				inside = false
			}
		}
		for i := range 2000 {
			last, before := latest, k.now()
			got := c.now()
			if after := k.now(); got < before.Add(-little) || got > after {
				t.Fatalf("seed %d, reading %d: %d, while the clock went from %d to %d", seed, i, got, before, after)
			}
			if got < last {
				t.Fatalf("seed %d, reading %d: %d after %d", seed, i, got, last)
			}
			latest = max(latest, got)
		}
	}
}

// The machine's clock goes back for nobody, while others find out anew how long it has slept.
func TestNowConcurrently(t *testing.T) {
	c := awake{read: readClock}
	var step, latest atomic.Int64
	c.free = func() (monotonic, wall int64) {
		monotonic, wall = readFree()
		return monotonic, wall + step.Load()
	}
	var readers sync.WaitGroup
	for range 4 {
		readers.Go(func() {
			for i := range 5000 {
				if i%50 == 0 {
					step.Add(int64(time.Second))
				}
				last := latest.Load()
				now := int64(c.now())
				if now < last {
					t.Errorf("%d after %d", now, last)
					return
				}
				latest.Store(max(now, last)) // perhaps less than another's, which is as good
			}
		})
	}
	readers.Wait()
}
