package main

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// timer is a timer of the kernel that Go's poller waits for. An idle Go program rounds its own timers
// up to milliseconds, and a sleep in a system call keeps other goroutines from a processor.
type timer struct {
	fd   int
	file *os.File
}

func newTimer() (*timer, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("timerfd_create", err)
	}
	return &timer{fd, os.NewFile(uintptr(fd), "timer")}, nil
}

func (t *timer) sleepUntil(due time.Time) {
	left := time.Until(due)
	if left > 0 && unix.TimerfdSettime(t.fd, 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(left))}, nil) == nil {
		_, _ = t.file.Read(make([]byte, 8))
	}
	time.Sleep(time.Until(due)) // This returns at once unless the kernel's timer has failed.
}

func (t *timer) close() { _ = t.file.Close() }
