package main

import (
	"syscall"
	"time"
)

// sleepUntil asks the kernel, because an idle Go program rounds its timers up to milliseconds.
func sleepUntil(due time.Time) {
	for left := time.Until(due); left > 0; left = time.Until(due) {
		length := syscall.NsecToTimespec(int64(left))
		_ = syscall.Nanosleep(&length, nil) // After an interruption, the loop sleeps again.
	}
}
