package virtual

import (
	"errors"
	"maps"
	"slices"
	"syscall"
)

// DiskFault is a way in which a disk fails all writes, including those of the clock's ceiling and the
// tokens' floor.
type DiskFault string

// The faults of a disk.
const (
	NoFault  DiskFault = ""
	ReadOnly DiskFault = "read-only" // A probe notices this fault, and no other.
	NoSpace  DiskFault = "full"
	// Hung blocks the writes of memos and of the mark of an old copy until the fault ends, so the peer
	// cannot be closed before then.
	// A peer makes its other writes under its mutex, and virtual time stands still while a goroutine
	// waits for a mutex. So such a write fails instead, and the peer's links fall silent like those of a
	// frozen peer, until SetCut restores them.
	Hung DiskFault = "hung"
)

var errHung = errors.New("the disk hangs")

// SetDiskFault begins or ends a fault of a machine's disk.
func (w *World) SetDiskFault(machine string, fault DiskFault) {
	d := w.disk(machine)
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.fault == Hung {
		close(d.thawed)
	}
	d.fault, d.thawed, d.freeze = fault, make(chan struct{}), func() { w.silence(machine) }
}

// silence lets the connections from and to a machine carry nothing.
func (w *World) silence(machine string) {
	w.mu.Lock()
	machines := slices.Collect(maps.Keys(w.disks))
	w.mu.Unlock()
	for _, other := range machines {
		if other != machine {
			w.CutOneWay(machine, other, true)
			w.CutOneWay(other, machine, true)
		}
	}
}

// Probe fails if the disk is read-only.
func (d *disk) Probe() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.fault == ReadOnly {
		return syscall.EROFS
	}
	return nil
}

// awaitThaw releases d.mu for as long as the disk hangs.
func (d *disk) awaitThaw() {
	for d.fault == Hung {
		thawed := d.thawed
		d.mu.Unlock()
		<-thawed
		d.mu.Lock()
	}
}

// attempt returns why a write fails, or nil. After SetFull, only a write that needs room fails. The
// caller holds d.mu.
func (d *disk) attempt(needsRoom bool) error {
	switch {
	case d.fault == Hung:
		go d.freeze()
		return errHung
	case d.fault == ReadOnly:
		return syscall.EROFS
	case d.fault == NoSpace, d.full && needsRoom:
		return errFull
	}
	return nil
}
