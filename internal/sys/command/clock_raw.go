//go:build linux || darwin

package command

import "golang.org/x/sys/unix"

// clockMonotonic is not steered by time daemons, so it runs at the rate of the clock of leases.
const clockMonotonic = unix.CLOCK_MONOTONIC_RAW
