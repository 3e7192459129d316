package clock

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/conchlock/conch/algo"
)

// machine is the clock of this machine. What changes in it is only what it remembers.
var machine = awake{read: readClock, free: readFree}

func now() algo.Instant { return machine.now() }

// awake makes a clock that counts time asleep from one that does not. Linux has no
// clock that is not steered and counts it.
//
// The time asleep is CLOCK_BOOTTIME - CLOCK_MONOTONIC. It changes only in a suspend, and
// then the wall clock moves against Go's monotonic clock, which stands still meanwhile.
// To read these two costs no system call. So a reading takes one, for the raw clock, as
// long as they have not moved against each other; and none for a moment after that, in which
// the monotonic clock carries it on.
type awake struct {
	read func(id int32) int64           // one of the kernel's clocks
	free func() (monotonic, wall int64) // Go's clocks, the wall clock last

	known     atomic.Pointer[asleep]
	last      atomic.Pointer[reading]
	measuring sync.Mutex
}

// asleep is how long the machine has slept since it was started.
type asleep struct {
	total int64
	shift int64 // of the wall clock against the monotonic one when that was measured, or earlier
}

// reading is what the clock has read when the monotonic clock read this, or just before.
type reading struct {
	at        int64
	monotonic int64
	shift     int64
}

const (
	// moved is by how much the wall clock has to move to be looked after. It covers what
	// passes between the readings of two clocks.
	moved = int64(100 * time.Microsecond)
	// precise is how far apart two readings that belong together may be at first.
	precise = int64(10 * time.Microsecond)
	// carried is for how long a reading is carried on.
	carried = int64(250 * time.Microsecond)
	// virtual ends the times that wall clocks of testing/synctest read, which begin in 2000.
	// These clocks are no machine's.
	virtual = int64(1e18)
)

// now returns what the clock has read at some moment during the call, or up to a fifth of
// carried before. No reading is less than one that was made before, whoever made it.
func (c *awake) now() algo.Instant {
	for precision := precise; ; precision *= 2 {
		last := c.last.Load()
		before, wall := c.free()
		if last != nil && !hasMoved(wall-before, last.shift) {
			// The monotonic clock may be steered, and run up to a tenth too fast.
			if passed := before - last.monotonic; 0 <= passed && passed < carried {
				return algo.Instant(last.at + passed - passed/10)
			}
		}
		raw := c.read(unix.CLOCK_MONOTONIC_RAW)
		after, wall := c.free()
		known := c.known.Load()
		if known == nil || hasMoved(wall-after, known.shift) {
			known = c.measure()
		}
		next := &reading{raw + known.total, after, known.shift}
		switch {
		case wall < virtual:
			return algo.Instant(next.at)
		case after-before > precision: // this thread had to wait, and nobody may carry that on
		case c.last.CompareAndSwap(last, next): // else another's may be less, and is carried on
			return algo.Instant(next.at)
		}
	}
}

func hasMoved(shift, since int64) bool { return shift < since-moved || shift > since+moved }

// measure finds out how long the machine has slept.
func (c *awake) measure() *asleep {
	c.measuring.Lock()
	defer c.measuring.Unlock()
	for precision := precise; ; precision *= 2 {
		before := c.read(unix.CLOCK_MONOTONIC)
		monotonic, wall := c.free()
		next := &asleep{shift: wall - monotonic} // if the machine sleeps from here on, the next reading sees it
		boot := c.read(unix.CLOCK_BOOTTIME)
		after := c.read(unix.CLOCK_MONOTONIC)
		if after-before > precision {
			continue // this thread had to wait between two readings
		}
		next.total = boot - after // a little less than it was, never more
		if known := c.known.Load(); known != nil {
			next.total = max(next.total, known.total)
		}
		c.known.Store(next)
		return next
	}
}

// readClock makes the call without telling Go's scheduler, which would wake a thread to
// look after calls that take long. This one never waits.
func readClock(id int32) int64 {
	var t unix.Timespec
	if _, _, err := unix.RawSyscall(unix.SYS_CLOCK_GETTIME, uintptr(id), uintptr(unsafe.Pointer(&t)), 0); err != 0 {
		// Every Linux that Go supports has these clocks, so it is forbidden, and
		// without a clock there is no lease that could be kept.
		panic(fmt.Sprintf("clock: clock %d cannot be read: %v", id, err))
	}
	return t.Nano()
}

var start = time.Now()

// readFree reads the wall clock last: if the thread has to wait in between, that looks like a
// suspend, and never hides one.
func readFree() (monotonic, wall int64) {
	monotonic = int64(time.Since(start))
	return monotonic, time.Now().UnixNano()
}

func boot() string {
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil || len(id) == 0 {
		return ""
	}
	// A container may have a time namespace, in which the clock is moved by a
	// constant. A kernel without them has no such file.
	offsets, err := os.ReadFile("/proc/self/timens_offsets")
	if err != nil && !os.IsNotExist(err) {
		return ""
	}
	// Once this was CLOCK_BOOTTIME, which had no name here.
	return strings.Join(strings.Fields("raw "+string(id)+" "+string(offsets)), " ")
}
