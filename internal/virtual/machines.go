package virtual

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strings"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/peer/join"
)

// A machine has a disk and an address, and cuts separate machines. It is named after its peer, unless
// it is a copy.

// addrOf returns the present address of a machine. The caller holds w.mu.
func (w *World) addrOf(machine string) string { return cmp.Or(w.moved[machine], Addr(machine)) }

// Addr returns the present address of a machine.
func (w *World) Addr(machine string) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.addrOf(machine)
}

// Move gives a machine an address that no machine has had, and returns it.
func (w *World) Move(machine string) string {
	w.mu.Lock()
	w.moves++
	addr := Addr(fmt.Sprintf("%s-%d", machine, w.moves))
	w.mu.Unlock()
	w.MoveTo(machine, addr)
	return addr
}

// MoveTo replaces the address of a machine. A peer that runs there loses its connections, and still
// listens at the old address, where nobody reaches it.
func (w *World) MoveTo(machine, addr string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.links.Unplug(w.addrOf(machine))
	delete(w.ports, w.addrOf(machine))
	w.moved[machine] = addr
	w.breakCalls()
}

// Copy gives a machine on which no peer runs a copy of another's disk, as a snapshot would.
func (w *World) Copy(from, to string) {
	saved := w.disk(from).clone()
	saved.saved.kept, saved.saved.promises = false, nil
	w.mu.Lock()
	defer w.mu.Unlock()
	w.disks[to] = saved
}

// JoinOn is Join for a peer on a machine with another name.
func (w *World) JoinOn(ctx context.Context, machine string, cfg conch.Config) (*conch.Peer, error) {
	return conch.Join(ctx, w.on(machine, cfg))
}

// machineOf returns the machine on which a peer runs.
func machineOf(peer *conch.Peer) string {
	if machine, found := strings.CutSuffix(peer.Addr(), Addr("")); found {
		return machine
	}
	return peer.Name() // The peer of a local cluster has another address.
}

// FailAfter lets a machine's disk take so many more writes of keys or of a new state, and no further
// ones. That is a crash between two steps of a join. A negative number means any number.
func (w *World) FailAfter(machine string, writes int) {
	d := w.disk(machine)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.failsAt = max(0, writes+1)
}

// write counts a write for FailAfter. The caller holds d.mu.
func (d *disk) write() error {
	if err := d.attempt(true); err != nil {
		return err
	}
	if d.failsAt == 1 {
		return errFull
	}
	d.failsAt = max(0, d.failsAt-1)
	return nil
}

// lacks reports whether a host is neither that of a machine, nor one of its aliases.
func (w *World) lacks(machine, host string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for alias, addr := range w.aliases {
		if hostOf(alias) == host && addr == Addr(machine) {
			return false
		}
	}
	return host != hostOf(w.addrOf(machine))
}

func hostOf(addr string) string {
	host, _, _ := net.SplitHostPort(addr)
	return host
}

// Disk returns the part of a machine's disk that package join uses.
func (w *World) Disk(machine string) join.Disk { return w.disk(machine) }
