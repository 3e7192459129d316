package sim

import (
	"slices"

	"github.com/conchlock/conch/algo"
)

// faultSlots bounds how many faults there are at a time.
const faultSlots = 64

// fault is something that goes wrong for a while.
type fault struct {
	kind    Faults        // 0: the slot is free
	on      bool          // it has begun
	stopped bool          // Stops: the peer has stopped, and is replaced when the fault begins
	links   links         // Delays, Cuts, OneWay, Swizzles, Bridges, Joins
	lose    bool          // when it ends, so do these links
	deaf    bool          // OneWay: senders do not notice
	slow    algo.Duration // Delays
	peer    int           // Crashes, Stops, Wipes, Pauses
	stray   bool          // Wipes: a step of a caller of the old process, instead of the wipe
	lasts   algo.Duration
}

// nextFault puts the next fault on the agenda, if there are to be any.
func (d *driver) nextFault() {
	if d.restarting {
		d.nextStop()
	} else if d.plan.total() > 0 {
		gap := 1 + d.rng.Int64N(2*int64(d.plan.gap)+1)
		d.plan.next = d.net.passed + algo.Duration(gap)
		d.agenda.set(d.failing(faultSlots), d.plan.next)
	}
}

// fail begins a fault, ends it, or draws the next one.
func (d *driver) fail(slot int) {
	if slot == faultSlots && d.restarting {
		d.drawStop()
		return
	}
	if slot == faultSlots {
		d.nextFault()
		d.drawFault()
		return
	}
	switch f := &d.faults[slot]; {
	case f.on:
		d.endFault(f)
	case f.stray:
		s := Step{Op: Stray, Peer: uint8(f.peer), Lock: uint8(d.rng.IntN(len(d.net.locks))), Share: d.drawShare()}
		if *f = (fault{}); d.net.Possible(s) {
			d.do(s)
		}
	case f.kind&(Crashes|Stops|Wipes) != 0 && d.halted(f.peer) && !f.stopped:
		*f = fault{} // another fault has halted it
	case f.kind == Stops && !f.stopped:
		f.stopped = true
		d.agenda.set(d.failing(slot), d.net.passed+d.net.TTL/4) // at the latest
		d.try(Step{Op: Stop, Peer: uint8(f.peer)})
	default:
		f.on = true
		d.agenda.set(d.failing(slot), d.net.passed+f.lasts)
		d.beginFault(f)
	}
}

// schedule lets a fault begin some time from now, if there are not too many.
func (d *driver) schedule(f fault, from algo.Duration) {
	slot := slices.IndexFunc(d.faults[:], func(f fault) bool { return f.kind == 0 })
	if slot < 0 {
		return
	}
	d.faults[slot] = f
	d.agenda.set(d.failing(slot), d.net.passed+from)
}

func (d *driver) tally(kind Faults) {
	if d.stats != nil {
		d.stats.Faults[kind.Kind()]++
	}
}

func (d *driver) beginFault(f *fault) {
	d.tally(f.kind)
	switch f.kind {
	case Crashes, Stops, Wipes, Pauses:
		d.halt(f.peer, f.kind)
		return
	}
	for _, l := range f.links {
		link := &d.links[d.arrival(l[0], l[1])]
		if f.kind == Delays {
			link.slow = max(link.slow, f.slow)
			continue
		}
		link.cut++
		link.deaf = f.deaf
		d.refreshPair(l[0], l[1])
	}
}

// followStop lets a peer that has stopped be replaced as soon as its handshake is over.
func (d *driver) followStop(i int) {
	p := d.net.peers[i]
	if !p.stopped || len(p.process.(algo.Keeper).Awaits()) > 0 {
		return
	}

	for slot, f := range d.faults {
		if f.stopped && !f.on && f.peer == i {
			d.agenda.set(d.failing(slot), d.net.passed)
		}
	}
}

// halt lets a peer do nothing. If it stops in good order it has done so before,
// and what starts again then sleeps: to the others it is all the same.
func (d *driver) halt(i int, kind Faults) {
	if kind == Stops {
		d.do(Step{Op: Replace, Peer: uint8(i)})
	}
	d.peers[i].halted++
	d.agenda.drop(d.waking(i))
	d.agenda.drop(d.syncing(i))
	d.refreshPeer(i)
}

func (d *driver) endFault(f *fault) {
	ended := *f
	*f = fault{}
	switch ended.kind {
	case Crashes, Stops, Wipes, Pauses:
		d.resume(ended.peer, ended.kind)
		if d.restarting {
			d.nextStop()
		}
		return
	}
	for _, l := range ended.links {
		i, j := l[0], l[1]
		link := &d.links[d.arrival(i, j)]
		if ended.kind == Delays {
			link.slow = 0 // for others, too, that overlap
			continue
		}
		link.cut--
		d.hold(i, j)
		d.refreshPair(i, j)
		if ended.lose {
			d.lose(i, j)
		}
	}
}

// resume lets a peer run again. What has arrived for it meanwhile, and what it
// wanted to do, comes in any order.
func (d *driver) resume(i int, kind Faults) {
	if d.net.broken != nil {
		return // its process may be in any state
	}
	d.peers[i].halted--
	for j := range d.peers {
		if j != i {
			d.hold(j, i)
		}
	}
	switch kind {
	case Crashes:
		d.do(Step{Op: Restart, Peer: uint8(i)})
	case Wipes:
		s := Step{Op: Wipe, Peer: uint8(i)}
		if (d.net.Memos || d.net.Managed) && !d.net.mayLose(i) {
			s.Op = Restart
		}
		d.do(s)
	default:
		d.refreshPeer(i)
		d.followPeer(i)
	}
	for l := range d.net.locks {
		c := i*len(d.net.locks) + l
		if a := &d.callers[c]; a.missed {
			a.missed = false
			if !d.agenda.has(d.calling(c)) {
				d.agenda.set(d.calling(c), d.net.passed+d.delay.draw(d.rng))
			}
		}
	}
}

// lose breaks the link between two peers, if they know of one.
func (d *driver) lose(i, j int) {
	s := Step{Op: Lose, Peer: uint8(min(i, j)), Other: uint8(max(i, j))}
	if d.net.Possible(s) {
		d.do(s)
	}
}

// leave lets one peer, or about half of them, take one for gone: the first that has
// no vote, from other on.
func (d *driver) leave(one, other int) {
	n := len(d.peers)
	for range n {
		if !d.net.votes(other) {
			break
		}
		other = (other + 1) % n
	}
	many := d.rng.IntN(2) == 0
	for i := range d.peers {
		s := Step{Op: Leave, Peer: uint8(i), Other: uint8(other)}
		if i != one && (!many || d.rng.IntN(2) == 0) || d.halted(i) || d.net.refuse(s) != "" {
			continue
		}
		d.do(s)
		// It takes a while until somebody says that it is there after all.
		d.agenda.set(d.contact(i, other), d.net.passed+1+algo.Duration(d.rng.Int64N(int64(2*d.net.TTL>>d.rng.IntN(8))+1)))
	}
}

// endFaults ends every fault that has begun, for the sake of who is dead.
func (d *driver) endFaults() {
	for slot := range d.faults {
		f := &d.faults[slot]
		d.agenda.drop(d.failing(slot))
		switch {
		case f.on:
			d.endFault(f)
		case f.stopped:
			d.do(Step{Op: Replace, Peer: uint8(f.peer)})
		}
	}
	d.agenda.drop(d.failing(faultSlots))
}
