package sim

import (
	"math"
	"math/rand/v2"

	"github.com/conchlock/conch/algo"
)

// Combined returns a run that mixes features which the other draws keep apart. It is a run of
// Moving, of Reconfiguring, or one in which holds end by their tickets while starvation is judged.
// In each of them callers also try locks, notes are removed, disks refuse notes, tokens are raised
// as by a restore, and the links between peers without a vote sleep.
func (t Timed) Combined() Timed {
	all, rng := t, rand.New(rand.NewPCG(t.Seed, 7))
	switch rng.IntN(4) {
	case 0:
		t = t.ticketed(rng)
	case 1:
		t = t.Moving()
		t.Peers, t.Voters = 5, 3
	default:
		t = t.Reconfiguring()
		t.Peers, t.Voters = 4+rng.IntN(2), 1+rng.IntN(3)
	}
	t.combined, t.Locks = true, 1+rng.IntN(2)
	t.Memos, t.Shares = all.Memos, all.Shares && rng.IntN(2) == 0
	t.Removes = t.Memos && rng.IntN(3) > 0
	if !t.quiet && !t.tickets && rng.IntN(2) == 0 { // Long holds are renewed, and so bundled.
		t.Load.Work = Span{t.TTL / 4, t.TTL * algo.Duration(1+rng.IntN(2))}
	}
	return t
}

// ticketed returns a run with a short first act, and a second one in which most holds get a ticket.
func (t Timed) ticketed(rng *rand.Rand) Timed {
	t = t.Swarm()
	t.Peers = 3 + rng.IntN(4)
	t.Voters = min(t.Peers, 3+2*rng.IntN(2))
	t.Delay.Most = t.TTL / 20 >> rng.IntN(2)
	t.Delay.Least = t.Delay.Most / 4
	t.tickets, t.unloaded, t.Length = true, false, t.TTL*algo.Duration(rng.IntN(3))
	t.Load = Load{Hot: 50 * rng.IntN(3), Think: Span{0, t.TTL}, Work: Span{t.TTL / 64, t.TTL >> rng.IntN(5)}}
	return t
}

// combine turns on what a run of Combined adds to its configuration.
func (c *Config) combine(t Timed) {
	c.Linking = []Linking{OnDemand, Apart, OnDemand, Always}[t.Seed/7%4]
	// A carrier rightly says that a lock is taken after its program has stopped believing in the
	// hold. So where holds move, callers try locks, but the answers are not judged.
	c.Tries = !t.moving && !t.tickets
	if t.Shares && t.Seed%5 < 2 {
		c.Locks = []string{"x", "x+", "y"}
	}
}

// interject follows a caller's step in a run of Combined: a request may become a try, and now and
// then the peer's tokens are raised.
func (d *driver) interject(s Step) {
	if s.Op == Request && d.rng.IntN(2) == 0 {
		d.try(Step{Op: Try, Peer: s.Peer, Lock: s.Lock})
	}
	if d.rng.IntN(100) == 0 {
		d.try(Step{Op: Raise, Peer: s.Peer})
	}
}

// drawSync draws whether a disk stores a memo or refuses it.
func (d *driver) drawSync() Op {
	if d.combined && d.rng.IntN(12) == 0 {
		return Fail
	}
	return Sync
}

// leaveByTicket ends a hold as conch lock does: the holder gets a ticket and unlocks with it, which
// ends the term. It reports whether the holder has left.
func (d *driver) leaveByTicket(holder Step) bool {
	const key = math.MaxUint8
	i, issue := int(holder.Peer), programStep(key, issues, int(holder.Peer))
	issue.Lock = holder.Lock
	if d.net.peers[i].asks[holder.Lock] != (question{}) || !d.try(issue) {
		return false
	}
	if d.net.program(key) != nil {
		d.try(programStep(key, unlocks, i))
		d.try(programStep(key, arrives, i))
		d.net.programs = nil // The next holder uses the same key.
	}
	return d.net.peers[i].phase[holder.Lock] != inside
}
