package node

import (
	"fmt"
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/trace"
)

// Callers that do not want to wait for a hold.

// ErrBusy is returned by a try that another caller at this peer keeps out of the queue.
var ErrBusy = fault.Errorf(fault.ErrTaken, "it is in use at this peer: %v", fault.ErrNotAcquired)

// ErrBehind is returned instead of ErrBusy if that caller is not inside, and waits for peers
// that are down or abstain.
var ErrBehind = fmt.Errorf("another caller at this peer waits for peers that are not ready: %w", fault.ErrCannotTell)

// turnsAway returns why a try need not ask, if so. A sharer may fit in beside other sharers.
func (n *Node) turnsAway(l *lock, share algo.Share) error {
	whole := func(w *waiter) bool { return w.hold.about.Share.Whole() }
	switch {
	case l == nil:
		return nil
	case l.exclusive() != nil || share.Whole() && len(l.sharers)+len(l.resumed) > 0:
		return ErrBusy
	case !share.Whole() && !slices.ContainsFunc(l.waiters, whole):
		return nil
	case n.waitsForAbsent(l):
		return ErrBehind
	case !share.Whole():
		return fault.Wait{Text: largeWaiter(l.waiters)}.Wrap(ErrBusy)
	}
	return ErrBusy
}

// waitsForAbsent reports whether a lock's open request waits for peers that are down or abstain.
func (n *Node) waitsForAbsent(l *lock) bool {
	down := func(name algo.PeerName) bool { return !n.peers.IsUp(name) }
	return slices.ContainsFunc(n.missing(l), down) || n.abstains()
}

// abstains reports whether this peer grants nothing for now.
func (n *Node) abstains() bool {
	return n.leaser != nil && n.leaser.Abstains() > n.now
}

// try asks the process whether the open request is kept waiting by a hold, if a caller wants
// to know. Whatever keeps that request waiting also keeps those behind it waiting.
func (n *Node) try(l *lock) {
	if l.open && slices.ContainsFunc(l.waiters, func(w *waiter) bool { return w.taken != nil }) {
		n.step(algo.Input{Kind: algo.Try, Lock: l.name}, trace.Event{})
	}
}

// taken tells the callers that try where the lock is held. They leave the line themselves.
func (n *Node) taken(o *algo.Output) {
	for _, w := range n.locks[o.Lock].waiters {
		select {
		case w.taken <- o.To:
		default: // It does not try, or has been told.
		}
	}
}

// giveWay ends a try that is answered.
func (n *Node) giveWay(w *waiter, holder algo.PeerName) error {
	_ = n.abandon(w, fault.ErrTaken) // The answer says more than the peers that it waits for.

	text := "held through peer " + string(holder)
	if w.hold.about.Share.Of == algo.Many {
		text += "; a writer holds the lock, or waits for it first"
	}
	return fault.Wait{Peers: []string{string(holder)}, Text: text}.Wrap(fault.ErrTaken)
}
