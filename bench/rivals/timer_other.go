//go:build !linux

package main

import "time"

// timer uses Go's own timers, which may be a millisecond late.
type timer struct{}

func newTimer() (*timer, error) { return &timer{}, nil }

func (*timer) sleepUntil(due time.Time) { time.Sleep(time.Until(due)) }

func (*timer) close() {}
