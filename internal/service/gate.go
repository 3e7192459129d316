package service

import (
	"os"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/fault"
)

// Renewals and keep-alives wait in the same queues as new requests: for the network poller, for a
// processor, and for the node. None of these has priorities. So renewals go first by keeping the
// queues short: a probe takes the same way, and new requests are refused while it is late.

const (
	// So many requests are admitted during a probe, however late it is. A program can ask for all its
	// locks at once, and a peer that is slow for another reason refuses none of its few requests.
	burst   = maxWishes
	trickle = 64 // It takes the place of burst if the probe before was late, too.
	// minLag is the least time that a probe may take, and lagShare is its share of the TTL.
	minLag   = algo.Duration(20 * time.Millisecond)
	lagShare = 50
)

var errOverloaded = fault.Errorf(fault.ErrOverloaded, "the peer is overloaded, and takes no new requests so that holds keep their leases: try again in a moment")

// gate decides whether a new request is admitted. The mutex of the sessions guards it.
type gate struct {
	probe    func() // It returns when it has been through the queues.
	probing  bool
	late     bool         // The latest probe that has returned was late.
	began    algo.Instant // The latest probe was started then.
	requests int          // So many requests have come since.
}

// admit reports whether the peer takes a new request. The caller holds a.mu.
func (a *sessions) admit() bool {
	g := &a.gate
	if g.requests++; g.requests <= trickle {
		return true
	}
	now := a.clock()
	age, limit := now.Sub(g.began), max(a.ttl()/lagShare, minLag)
	if g.probing {
		return age <= limit || !g.late && g.requests <= burst
	}
	if age >= limit/4 { // More probes would only add to the load.
		g.probing, g.began, g.requests = true, now, 0
		a.work.Go(func() {
			g.probe()
			a.mu.Lock()
			defer a.mu.Unlock()
			g.probing, g.late = false, a.clock().Sub(now) > limit
		})
	}
	return true
}

// takeTurn waits as a renewal does that has just arrived.
func (a *sessions) takeTurn() {
	awaitPoller()
	a.awaitNode()
}

// awaitNode returns when the node has finished the step that it is taking.
func (a *sessions) awaitNode() { _ = a.queue.Movable() }

// awaitPoller waits until the network poller has woken the readers of all connections that have
// something to read now. It returns at once where pipes cannot be polled.
func awaitPoller() {
	r, w, err := os.Pipe()
	if err != nil {
		return
	}
	defer r.Close()
	defer w.Close()
	raw, err := r.SyscallConn()
	if err != nil {
		return
	}
	written := false
	_ = raw.Read(func(uintptr) (done bool) {
		if written {
			return true
		}
		written = true
		_, err := w.Write([]byte{0})
		return err != nil
	})
}
