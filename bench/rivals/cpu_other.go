//go:build !linux

package main

import "time"

// cpuClock returns a clock that stands still, so the table has no CPU times on this system.
func (servers) cpuClock() (func() time.Duration, error) {
	return func() time.Duration { return 0 }, nil
}
