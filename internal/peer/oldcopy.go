package peer

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/state"
)

// This file stops a peer of which another peer has known a later incarnation. Such a peer has forgotten
// votes and records, and might use fencing tokens a second time.

// markTime is how long a member goes on while it waits for its disk to store the mark of an old copy.
const markTime = time.Second

// verdict carries the news of a later incarnation from the links to the peer.
type verdict struct {
	known  chan algo.Incarnation
	heard  atomic.Bool
	kept   State
	marked bool // Only watch uses it, and then Close.
}

// expectVerdict returns a verdict that nobody has given yet.
func (p *Peer) expectVerdict(kept State) *verdict {
	v := &verdict{known: make(chan algo.Incarnation, 1), kept: kept}
	if p.Member != nil {
		p.release = append(p.release, v.mark) // The verdict may come while the peer stops, or the disk may have recovered.
	}
	return v
}

// hear is link.Config.Outdated.
func (v *verdict) hear(known algo.Incarnation) {
	if !v.heard.Swap(true) {
		v.known <- known
	}
}

// mark stores the verdict in the directory, if there is one to store.
func (v *verdict) mark() error {
	if !v.heard.Load() || v.marked {
		return nil
	}
	if err := v.kept.MarkOldCopy(); err != nil {
		return fmt.Errorf("%w: %w. Do not start the peer with it, or a job can run twice: repair the disk, and see docs/repair/disks.md", state.ErrUnmarked, err)
	}
	v.marked = true
	return nil
}

// watch ends the peer when the verdict comes.
func (p *Peer) watch(v *verdict, dir string) {
	select {
	case <-p.Node.Done():
	case known := <-v.known:
		if p.Member != nil {
			p.stopOldCopy(v)
			return
		}
		// A directory takes its numbers from the wall clock only once, when it is made.
		advice := "wait until the wall clock is correct"
		if dir != "" {
			advice = "correct the wall clock first, then remove the directory"
		}
		p.Node.Fail(fmt.Errorf("another peer already knows incarnation %d of this one, and each start must have a larger number: "+
			"the wall clock was set back, or the state directory is an old copy; %s. The clock has to be past %s",
			known, advice, time.UnixMicro(int64(known)).UTC().Format(time.RFC3339)))
	}
}

// stopOldCopy marks a member's directory, and ends the peer. The mark comes first, because a program
// may exit without Close as soon as its peer has ended.
func (p *Peer) stopOldCopy(v *verdict) {
	hung := time.AfterFunc(markTime, func() { p.Node.Fail(state.ErrOldCopy) })
	defer hung.Stop()

	if err := v.mark(); err != nil {
		p.Node.Fail(err)
		return
	}
	p.Node.Fail(state.ErrOldCopy)
}
