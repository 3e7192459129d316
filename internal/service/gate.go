package service

import (
	"context"
	"os"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/fault"
	"github.com/conchlock/conch/internal/locker"
)

// Renewals and keep-alives wait in the same queues as new requests: for the network poller, for a
// processor, and for the node. None of these has priorities. So renewals go first by keeping the
// queues short: new requests pass a gate in batches, and between two batches a probe takes the way
// of a renewal. The others wait at the gate, in order.

const (
	batch = 256 // So many requests pass between two probes.
	// burst is how many requests may join a line that is late before any is refused. It covers all
	// that can wait at a peer, so only a load that goes on is refused, however slow the machine is.
	burst = maxWaits
	// The line is late when its first request has waited for this share of the TTL, and for minLag.
	lagShare = 50
	minLag   = algo.Duration(20 * time.Millisecond)
)

var errOverloaded = fault.Errorf(fault.ErrOverloaded, "the peer is overloaded, and takes no new requests so that holds keep their leases: try again in a moment")

var errNoTurn = fault.Wait{Text: fault.ErrOverloaded.Error()}.Wrap(conch.ErrCannotTell)

// gate decides when a new request begins. The mutex of the sessions guards it.
type gate struct {
	probe   func() // It returns when it has been through the queues.
	passed  int    // So many requests have passed since the latest probe.
	line    []arrival
	working bool         // A goroutine runs serveLine.
	excess  int          // So many requests have found the line late, less than a TTL apart.
	lateAt  algo.Instant // The latest of them came then.
}

// arrival is a request that waits at the gate.
type arrival struct {
	at    algo.Instant
	begin func()
}

// overloaded reports whether a new request is to be refused. The caller holds a.mu.
func (a *sessions) overloaded() bool {
	g := &a.gate
	if len(g.line) == 0 {
		return false
	}
	if a.waits >= maxWaits { // There is room again when the line has moved on.
		return true
	}
	now, ttl := a.clock(), a.ttl()
	if now.Sub(g.line[0].at) <= max(ttl/lagShare, minLag) {
		return false
	}
	if now.Sub(g.lateAt) > ttl {
		g.excess = 0
	}
	g.excess, g.lateAt = min(g.excess, burst)+1, now
	return g.excess > burst
}

// pass reports whether the caller may begin a new wish at once. Otherwise the gate begins it in
// its turn, or answers it as soon as ctx ends or a try has taken too long. The caller holds all.mu.
func (s *session) pass(ctx context.Context, w *wish) bool {
	a, g := s.all, &s.all.gate
	if !g.working && g.passed < batch {
		g.passed++
		return true
	}
	waiting, cancel := ctx, func() {}
	if w.options.Try {
		waiting, cancel = context.WithTimeoutCause(ctx, locker.TryFor, errNoTurn)
	}
	stop := context.AfterFunc(waiting, func() { s.answer(ctx, w, nil, context.Cause(waiting)) })
	g.line = append(g.line, arrival{a.clock(), func() {
		defer cancel()
		if stop() {
			s.begin(ctx, w)
		}
	}})
	if !g.working {
		g.working = true
		a.work.Go(a.serveLine)
	}
	return false
}

// serveLine begins the requests at the gate, a batch after each probe, until none is left.
func (a *sessions) serveLine() {
	g := &a.gate
	a.mu.Lock()
	defer a.mu.Unlock()
	for len(g.line) > 0 {
		a.mu.Unlock()
		g.probe()
		a.mu.Lock()
		for g.passed = 0; g.passed < batch && len(g.line) > 0; g.passed++ {
			next := g.line[0]
			g.line[0], g.line = arrival{}, g.line[1:]
			a.mu.Unlock()
			next.begin()
			a.mu.Lock()
		}
	}
	g.line, g.working = nil, false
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
