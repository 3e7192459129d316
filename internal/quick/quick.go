// Package quick reads and writes sockets with less work for Go's runtime.
//
// When a process is idle, the runtime's monitor thread sleeps until the next timer. An ordinary
// system call wakes it, which can take longer than the call. Go's sockets never block, so their
// calls can be raw: the runtime is not told of them. But the monitor also preempts goroutines that
// compute, and a process that was woken by a socket must not go on for long without it. So the
// call that follows a wait is an ordinary one, unless a timer is about to wake the monitor anyway.
package quick

import (
	"net"
	"sync/atomic"
	"time"
)

// Socket is a connection that can be written without waiting.
type Socket interface {
	net.Conn
	// TryWrite writes what the socket takes at once, and returns os.ErrDeadlineExceeded if that
	// is not all. A deadline would do as much, but sets a timer, which wakes a thread.
	TryWrite(b []byte) (int, error)
}

const (
	// slice is how long Go lets a goroutine compute before it preempts it.
	slice = 10 * time.Millisecond
	// busyWakes is how often a socket has to wake its reader within a slice to be worth a timer.
	busyWakes = 2
)

// alarm is a timer that runs while a socket is busy, so that the monitor sleeps for a slice at most.
type alarm struct {
	set   atomic.Bool
	wakes atomic.Int32 // in this slice
	since time.Time    // when the slice began, if the alarm is not set; the reader's own
}

// covers counts a wake-up of the reader, and reports whether its next call may be raw. If it sets
// the alarm, it may not: the monitor has to wake up once to see the timer.
func (a *alarm) covers() bool {
	wakes := a.wakes.Add(1)
	switch {
	case a.set.Load():
		return true
	case time.Since(a.since) > slice:
		a.since = time.Now()
		a.wakes.Store(1)
	case wakes >= busyWakes:
		a.set.Store(true)
		a.ring()
	}
	return false
}

// ring begins another slice if the last one was busy.
func (a *alarm) ring() {
	if a.wakes.Swap(0) >= busyWakes {
		time.AfterFunc(slice, a.ring)
	} else {
		a.set.Store(false)
	}
}
