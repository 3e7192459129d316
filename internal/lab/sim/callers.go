package sim

import (
	"github.com/conchlock/conch/algo"
)

// act lets a caller do what it wanted to do.
func (d *driver) act(c int) {
	i, l := c/len(d.net.locks), c%len(d.net.locks)
	a := &d.callers[c]
	if d.halted(i) {
		a.missed = true
		return
	}
	s := Step{Peer: uint8(i), Lock: uint8(l)}
	switch a.phase {
	case idle:
		s.Op, s.Share = Request, d.drawShare()
		if !d.net.Possible(s) { // the others at this peer first
			d.agenda.set(d.calling(c), d.net.passed+1+d.delay.draw(d.rng))
			return
		}
		a.since = d.net.passed
	case waiting:
		if d.plan == nil {
			d.overdue(c)
			return
		}
		s.Op = Cancel
	case inside:
		if d.mover != nil && d.mover.issue(s) {
			d.call(c)
			return
		}
		if d.awaitsMemo(c) {
			return
		}
		if d.plan != nil && (d.net.Memos || d.net.Parts > 0) {
			if other := d.drawOther(s); d.net.refuse(other) == "" {
				if d.do(other); a.phase == inside {
					d.call(c)
				}
				return
			}
		}
		// A write just before the release leaves the next holder a memo that is not confirmed.
		if s.Op = Write; a.owed && d.net.Possible(s) && d.rng.IntN(4) == 0 {
			if d.do(s); a.phase != inside {
				return
			}
		}
		if d.tickets && d.rng.IntN(8) > 0 && d.leaveByTicket(s) {
			return
		}
		s.Op = Release
	}
	if d.do(s); d.combined {
		d.interject(s)
	}
}

// drawShare draws how much of a lock a caller asks for.
func (d *driver) drawShare() algo.Share {
	if list := d.net.shares(); len(list) > 0 && d.rng.IntN(3) > 0 {
		return list[d.rng.IntN(len(list))]
	}
	return algo.Share{}
}

// drawOther draws what a holder may do besides leaving. It need not be possible.
func (d *driver) drawOther(s Step) Step {
	switch at := d.rng.IntN(7); {
	case at < 4 && d.net.Memos:
		s.Op = []Op{Write, Read}[at%2]
	case at < 6 && d.net.Parts > 0:
		s.Op, s.Share = Downgrade, algo.Share{Take: 1, Of: d.net.Parts}
	default:
		s.Op = Release
	}
	return s
}

// note takes note that a caller has got further.
func (d *driver) note(i, l int) {
	a := &d.callers[i*len(d.net.locks)+l]
	before := a.phase
	a.phase, a.read = d.net.peers[i].phase[l], false
	switch {
	case a.phase == inside:
		a.owed = d.mustGetMemo(i)
		d.noteEntry(i, l, a)
	case before == waiting && d.stats != nil:
		d.stats.Cancels++ // or its peer died
	}
	if before == inside {
		d.exits[l] = exit{at: d.net.passed, has: true}
	}
}

func (d *driver) noteEntry(i, l int, a *caller) {
	wait := d.net.passed - a.since
	if d.plan == nil && d.hasMajority(i) {
		d.longest = max(d.longest, wait)
	}
	last := &d.exits[l]
	if s := d.stats; s != nil {
		unit := float64(d.delay.mean())
		s.Entries++
		s.ByPeer[i]++
		s.Wait.note(float64(wait) / unit)
		if last.has && a.since < last.at {
			s.Handoff.note(float64(d.net.passed-last.at) / unit)
		}
	}
	last.has = false
}

// call puts on the agenda what a caller does next.
func (d *driver) call(c int) {
	a, id := &d.callers[c], d.calling(c)
	d.agenda.drop(id)
	var after algo.Duration
	switch a.phase {
	case idle:
		if d.silent || d.peers[c/len(d.net.locks)].idle {
			return
		}
		if !a.hot {
			after = d.load.Think.draw(d.rng)
		}
		if period := d.load.Period; period > 0 {
			after += period - (d.net.passed+after)%period + d.delay.draw(d.rng)
		}
	case waiting:
		switch {
		case d.plan == nil:
			after, a.bound = d.bound, d.bound
		case d.rng.IntN(100) < d.load.Cancels:
			after = d.load.Patience.draw(d.rng)
		default:
			return
		}
	case inside:
		after = d.load.Work.draw(d.rng)
	}
	d.agenda.set(id, d.net.passed+after)
}

// stopCallers lets nobody ask any more.
func (d *driver) stopCallers() {
	d.silent = true
	for c, a := range d.callers {
		if a.phase == idle {
			d.agenda.drop(d.calling(c))
		}
	}
}
