package session

import (
	"context"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/rpc/fault"
)

// Renewals and keep-alives wait in the same queues as new requests: for the network poller, for a
// processor, and for the node. None of these has priorities. So renewals go first by keeping the
// queues short: new requests pass a gate in batches, and between two batches a probe takes the way
// of a renewal. The others wait at the gate, in order.

const (
	batch = 256 // So many requests pass between two probes.
	// The line is late when its first request has waited for this share of the TTL, and for minLag.
	lagShare = 50
	minLag   = algo.Duration(20 * time.Millisecond)
)

var errOverloaded = fault.Errorf(fault.ErrOverloaded, "the peer is overloaded, and takes no new requests so that holds keep their leases: try again in a moment")

var errNoTurn = fault.Wait{Text: fault.ErrOverloaded.Error()}.Wrap(fault.ErrCannotTell)

// gate decides when a new request begins. The mutex Table.mu guards it.
type gate struct {
	passed  int // So many requests have passed since the latest probe.
	line    []arrival
	working bool         // A goroutine runs serveLine.
	excess  int          // So many requests have found the line late, less than a TTL apart.
	lateAt  algo.Instant // The latest of them came then.
}

// arrival is a request that waits at the gate.
type arrival struct {
	at    algo.Instant
	leave func(full bool) // It begins the request, or refuses it if the peer is full.
}

// overloaded reports whether the line takes no new request. As many requests as can wait at the
// peer may join a line that is late. So only a load that goes on is refused, however slow the
// machine is. The caller holds t.mu.
func (t *Table) overloaded() bool {
	g, burst := &t.gate, t.cfg.MaxWaiting
	if len(g.line) == 0 {
		return false
	}
	if t.waiting >= t.cfg.MaxWaiting { // There is room again when the line has moved on.
		return true
	}
	now, ttl := t.cfg.Clock(), t.cfg.TTL()
	if now.Sub(g.line[0].at) <= max(ttl/lagShare, minLag) {
		return false
	}
	if now.Sub(g.lateAt) > ttl {
		g.excess = 0
	}
	g.excess, g.lateAt = min(g.excess, burst)+1, now
	return g.excess > burst
}

// pass reports whether the caller may begin a new request at once. Otherwise the gate begins it in
// its turn, or answers it as soon as ctx ends, a try has taken too long, or the peer is full.
// The caller holds table.mu.
func (s *Session) pass(ctx context.Context, r *request) bool {
	t, g := s.table, &s.table.gate
	if !g.working && g.passed < batch {
		g.passed++
		return true
	}
	waiting, cancel := ctx, func() {}
	if r.Options.Try {
		waiting, cancel = context.WithTimeoutCause(ctx, locker.TryFor, errNoTurn)
	}
	stop := context.AfterFunc(waiting, func() { s.settle(ctx, r, nil, context.Cause(waiting)) })
	g.line = append(g.line, arrival{t.cfg.Clock(), func(full bool) {
		defer cancel()
		switch {
		case !stop():
		case full:
			s.settle(ctx, r, nil, errOverloaded)
		default:
			s.begin(ctx, r)
		}
	}})
	if !g.working {
		g.working = true
		t.work.Go(t.serveLine)
	}
	return false
}

// serveLine begins the requests at the gate, a batch after each probe, until none is left.
func (t *Table) serveLine() {
	g := &t.gate
	t.mu.Lock()
	defer t.mu.Unlock()
	for len(g.line) > 0 {
		t.mu.Unlock()
		t.probe()
		t.mu.Lock()
		for g.passed = 0; g.passed < batch && len(g.line) > 0; g.passed++ {
			next, full := g.line[0], t.full()
			g.line[0], g.line = arrival{}, g.line[1:]
			t.mu.Unlock()
			next.leave(full)
			t.mu.Lock()
		}
	}
	g.line, g.working = nil, false
}

// probe waits as a renewal does that has just arrived.
func (t *Table) probe() {
	t.cfg.AwaitNetwork()
	t.awaitNode()
}

// awaitNode returns when the node has finished the step that it is taking.
func (t *Table) awaitNode() { _ = t.cfg.Queue.Movable() }
