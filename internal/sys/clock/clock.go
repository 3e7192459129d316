// Package clock reads the clock by which leases are counted. It never goes back, nobody
// sets it, and as far as the system allows, nobody steers it and it counts time asleep.
//
// Two machines agree about a lease as long as their clocks run at the same rate. The usual
// clocks do not: to correct the time of day, chrony lets them run up to 8.3 % slow or fast,
// and systemd-timesyncd some 5 % for a moment. A clock that is not steered is as good as the
// machine's oscillator, which is off by some 100 ppm. And a clock that stops while the machine
// sleeps lets a holder that wakes up believe that its lease is young.
//
//   - Linux: CLOCK_MONOTONIC_RAW, and the time asleep.
//   - macOS: mach_continuous_time, which is both.
//   - Windows: Go's monotonic clock, which reads the interrupt time. That is both, except in
//     containers, where it may stop during sleep.
//   - Elsewhere: Go's monotonic clock, which is steered and may stop during sleep. There a
//     machine that runs a peer must not be suspended, or resources must check fencing tokens.
package clock

import (
	"time"

	"github.com/conchlock/conch/algo"
)

// Now reads the clock. Readings of one process can be compared; those of two
// processes only if both have the same Boot, and it is not empty.
func Now() algo.Instant { return now() }

// Boot names the clock and what it counts from, if that outlives the process: the boot of
// the machine, and on Linux the time namespace's distance from it. It is empty if a later
// process cannot tell how much time has passed.
func Boot() string { return boot() }

// Timer says how long to set one of Go's timers for, to be woken before d has passed by
// Now, or at most a millisecond after. Timers run by a clock that is steered, up to a tenth
// slower than this one. Whoever is woken reads Now, and sets the timer again for what is left.
func Timer(d time.Duration) time.Duration {
	if d <= 10*time.Millisecond {
		return d
	}
	return d - d/10
}
