package clock

import (
	"fmt"

	"golang.org/x/sys/unix"

	"github.com/conchlock/conch/algo"
)

// now reads mach_continuous_time, by its name in POSIX.
func now() algo.Instant {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC_RAW, &t); err != nil {
		panic(fmt.Sprintf("clock: CLOCK_MONOTONIC_RAW cannot be read: %v", err)) // there is no lease without a clock
	}
	return algo.Instant(t.Nano())
}

func boot() string { return "" }
