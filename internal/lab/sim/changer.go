package sim

import (
	"fmt"
	"math/rand/v2"

	"github.com/conchlock/conch/algo"
)

// Reconfiguring returns a run like that of Swarm or Moving in which voters, members and the TTL
// change as quickly as they may. In most runs anything may fail, and peers adopt a version late or
// not at all. In the others nothing fails, so no hold may be lost, and no lock may stay free for
// TTL/4 while a caller waits.
func (t Timed) Reconfiguring() Timed {
	all, rng := t, rand.New(rand.NewPCG(t.Seed, 6))
	if rng.IntN(2) == 0 {
		t = t.Moving()
	} else {
		t = t.Swarm()
		t.Memos, t.Shares = all.Memos && rng.IntN(3) > 0, all.Shares && rng.IntN(2) == 0
	}
	t.Managed, t.rolling, t.Faults, t.Length = true, false, all.Faults, 20*t.TTL
	t.Removes = t.Memos && rng.IntN(2) == 0
	t.Peers = 2 + rng.IntN(4)
	t.Voters = 1 + rng.IntN(t.Peers)
	if t.quiet = rng.IntN(3) == 0; t.quiet {
		t.rolling, t.Faults, t.Delay = t.moving, t.Faults&Clocks, Span{t.TTL / 320, t.TTL / 80}
		t.Load = Load{Idle: 20, Think: Span{t.TTL / 8, 4 * t.TTL >> rng.IntN(4)}, Work: Span{t.TTL / 16, 4 * t.TTL >> rng.IntN(6)}}
	}
	return t
}

// changer changes the configuration in the first act of a timed run.
type changer struct {
	*driver
	quiet   bool
	adoptAt [maxPeers]algo.Duration // when a peer that is behind adopts a later version
}

// round lets peers adopt and answer, chooses the next version if that is possible, and puts the next
// round on the agenda.
func (c *changer) round() {
	n := c.net
	next := n.passed + Span{1, n.TTL / 8}.draw(c.rng)
	if c.try(c.drawChange()) {
		c.stats.Changes++
		for i := range c.peers {
			c.adoptAt[i] = max(c.adoptAt[i], n.passed+c.drawLag())
		}
	}
	for i, p := range n.peers {
		behind := n.latest().Version - p.version()
		switch s := (Step{Op: Adopt, Peer: uint8(i)}); {
		case c.halted(i):
		case behind == 0:
			c.try(Step{Op: Answer, Peer: uint8(i)})
		case n.passed < c.adoptAt[i]:
			next = min(next, c.adoptAt[i])
		default:
			s.Other = uint8(p.version() + 1 + c.rng.Uint64N(behind))
			c.try(s)
			c.adoptAt[i] = n.passed + c.drawLag()
		}
	}
	c.agenda.set(c.changing(), next)
}

// drawLag draws how long the news of a version takes to reach a peer.
func (c *changer) drawLag() algo.Duration {
	if c.quiet || c.rng.IntN(3) > 0 {
		return Span{0, 3 * c.delay.Most}.draw(c.rng)
	}
	return Span{0, 8 * c.net.TTL >> c.rng.IntN(6)}.draw(c.rng)
}

// drawChange draws a change, which need not be possible. The TTL is never shorter than at first, so
// messages are always fast enough.
func (c *changer) drawChange() Step {
	i := c.rng.IntN(len(c.peers))
	s := Step{Op: Change, Peer: uint8(i), Other: changeVote}
	switch at := c.rng.IntN(8); {
	case at == 0:
		s.Other = changeTTL
	case !c.net.isMember(i):
		s.Other = changeAdmit
	case c.net.votes(i):
		s.Other = changeUnvote
	case at == 1 && (!c.quiet || c.peers[i].idle): // To its callers, that is a fault.
		s.Other = changeDismiss
	}
	if s.Other == changeTTL || c.rng.IntN(4) == 0 {
		s.Time = c.net.versions.list[0].TTL * []algo.Duration{1, 1, 2, 5}[c.rng.IntN(4)]
	}
	return s
}

// judge checks what a quiet run promises, after a step.
func (c *changer) judge(e Event) {
	n := c.net
	if !c.quiet || n.broken != nil || n.latest().Version == 0 {
		return
	}
	for _, o := range e.Outputs {
		if o.Kind == algo.Lost && o.Ticket == nil {
			n.broken = fmt.Errorf("%s loses its hold, although nothing but the configuration has changed", n.names[e.Step.Actor()])
		}
	}
	// A program that unlocks during a move leaves its lease to the clock, with or without a change.
	if c.mover == nil {
		c.checkNoStall(min(n.TTL, n.latest().Before)/4, "nothing but the configuration has changed")
	}
}
