package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/conchlock/conch/algo"
)

// Restarting returns a run whose only faults are stops in good order. The peers stop one at a time, and
// each as soon as the last one has its links again. In such a run nobody may wait for a lease (rule 54
// of docs/internals/relay.md), and no hold with a ticket may be lost.
func (t Timed) Restarting() Timed {
	rng := rand.New(rand.NewPCG(t.Seed, 8))
	t.Voters = 3 + 2*(rng.IntN(4)/3)
	t.Peers, t.Locks = t.Voters+rng.IntN(2)*rng.IntN(4), 1+rng.IntN(2)
	t.Open = t.Open && t.Peers > t.Voters && rng.IntN(2) == 0
	t.Memos, t.Shares = t.Memos && rng.IntN(3) == 0, t.Shares && rng.IntN(2) == 0
	t.restarting, t.unloaded, t.Faults, t.Length = true, true, t.Faults&Stops, 4*t.TTL
	t.moving = rng.IntN(3) > 0
	t.rolling, t.uneven = t.moving, rng.IntN(2) == 0

	t.Delay = Span{t.TTL / 4000, t.TTL / 400}
	t.Load = Load{Think: Span{0, t.TTL / 4 >> rng.IntN(4)}, Work: Span{t.TTL / 400, t.TTL / 16 >> rng.IntN(3)}}
	t.Load.Cancels, t.Load.Patience = 25*rng.IntN(2), Span{0, 8 * t.Delay.Most}
	return t
}

// nextStop puts the next stop of a run of Restarting on the agenda. The first one waits until no peer
// abstains, since a stop during that time counts as a crash.
func (d *driver) nextStop() {
	linked := d.net.passed + 3*d.delay.Most
	d.plan.next = max(linked, d.abstentionEnd()) + d.soon()/4
	d.agenda.set(d.failing(faultSlots), d.plan.next)
}

// drawStop stops one peer of a run of Restarting. The runtime delays a stop until each program has the
// ticket that it has asked for, and until the links have delivered what the peer has sent.
func (d *driver) drawStop() {
	peer := d.rng.IntN(len(d.peers))
	awaitsTicket := func(p *program) bool { return p.peer == peer && !p.issued && d.net.believes(p) }
	if slices.ContainsFunc(d.net.programs, awaitsTicket) {
		d.nextStop()
		return
	}

	lasts := 2*d.delay.Most + []algo.Duration{0, d.soon() / 2, d.net.TTL / 3}[d.rng.IntN(3)]
	d.schedule(fault{kind: Stops, peer: peer, lasts: lasts}, 0)
}

// checkNoStall ends the run if a lock has been both free and wanted for longer than a limit. That is far
// longer than the messages of an entry take, so somebody must be waiting for a lease. happened says all
// that has gone wrong in the run.
func (d *driver) checkNoStall(limit algo.Duration, happened string) {
	n := d.net
	for l := range n.locks {
		wanted := slices.ContainsFunc(n.peers, func(p *local) bool { return p.phase[l] == waiting })
		switch since := &d.freeAt[l]; {
		case !wanted || len(n.holders(nil, l)) > 0:
			*since = 0
		case *since == 0:
			*since = n.passed
		case n.passed-*since > limit:
			n.broken = fmt.Errorf("%s, the lock has been free for %v, and %s", happened, time.Duration(n.passed-*since), n.waiters())
		}
	}
}

// abstentionEnd returns a time by which no voter of a new cluster abstains any more, whatever its clock.
func (d *driver) abstentionEnd() algo.Duration { return d.net.TTL * 9 / 8 }

// judgeRestarts checks what a run of Restarting promises, after a step.
func (d *driver) judgeRestarts() {
	begun := d.net.passed > d.abstentionEnd()
	if begun && d.net.broken == nil {
		d.checkNoStall(d.net.TTL/6, "peers have only been restarted in good order")
	}
}
