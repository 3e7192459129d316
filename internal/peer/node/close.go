package node

import (
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/trace"
)

// maxParting bounds how long a stop waits for a peer that does not answer.
const maxParting = 1500 * time.Millisecond

// Close gives up what is held and wanted here, lets the process hand on what it
// keeps and the links drain, and ends the node. Waiting callers get ErrClosed;
// contexts of holds end with it.
func (n *Node) Close() error {
	n.mu.Lock()
	first := !n.closing
	n.closing = true
	if first {
		n.endExpired()
		n.giveUp()
		n.step(algo.Input{Kind: algo.Stop}, trace.Event{})
		n.end()
		n.awaitParting()
		n.keepPromises()
		n.closeStopped()
	}
	n.unlock()

	<-n.idle
	n.memos.Wait()
	n.peers.Wait()
	if !first {
		return nil
	}

	err := n.cfg.Transport.Close()
	n.mu.Lock()
	if n.failure == nil {
		n.record(trace.Event{Kind: trace.Stop})
	}
	n.unlock()
	return err
}

// awaitParting waits for the messages that are still on their way to this peer, so that the process can pass a
// lock on, and its saved votes are up to date. That takes one round trip. The caller holds n.mu, which
// is released during the wait.
func (n *Node) awaitParting() {
	if n.leaser == nil || n.hasParted() {
		return
	}

	parted := make(chan struct{})
	n.parting = parted
	n.unlock()
	select {
	case <-parted:
	case <-time.After(maxParting):
	}
	n.mu.Lock()
	n.parting = nil

	// The links would wait for these peers once more.
	for _, name := range n.leaser.Awaits() {
		n.cfg.Transport.Abandon(name)
		n.record(trace.Event{Kind: trace.Note, Other: name, Reason: "stops without an answer from " + string(name)})
	}
}

// hasParted reports whether a process that has stopped has no reason to wait for other peers.
func (n *Node) hasParted() bool { return n.failure != nil || len(n.leaser.Awaits()) == 0 }

// noteParting wakes Close, if that waits and the last step has ended the wait.
func (n *Node) noteParting() {
	if n.parting != nil && n.hasParted() {
		close(n.parting)
		n.parting = nil
	}
}

// keepPromises saves the promises of a process that has stopped. What still comes in while the links
// drain adds none.
func (n *Node) keepPromises() {
	if n.failure != nil {
		return
	}

	var promises []algo.Promise
	now := algo.Never // a process without promises of its own does not know those of another algorithm
	if n.leaser != nil {
		all := false
		promises, all = n.leaser.Promises()
		if !all {
			return // the next start is as after a crash
		}
		now = n.now
	}

	if err := n.cfg.Memory.Keep(promises, now, n.leaser != nil && n.leaser.Outlived()); err != nil {
		n.cfg.Logger.Warn("the next start will be as after a crash", "error", err)
	}
}
