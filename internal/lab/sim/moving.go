package sim

import (
	"fmt"
	"math"
	"math/rand/v2"

	"github.com/conchlock/conch/algo"
)

// Moving returns a run like that of Swarm in which holds get tickets and move between peers.
// In most runs anything may fail, and only safety is judged. The others are rolling: one
// peer fails at a time, so that no hold with a ticket may be lost, and a forced end must stick.
func (t Timed) Moving() Timed {
	all, rng := t, rand.New(rand.NewPCG(t.Seed, 5))
	t = t.Swarm()
	t.moving, t.unloaded, t.Faults, t.Length = true, true, all.Faults, 12*t.TTL
	t.Memos, t.Shares = all.Memos && rng.IntN(3) > 0, all.Shares && rng.IntN(2) == 0
	t.Peers = min(t.Peers, 3+rng.IntN(3))
	t.Voters = min(t.Voters, t.Peers)
	t.Delay.Most = t.TTL / 20 >> rng.IntN(3)
	if t.rolling = rng.IntN(5) == 0; t.rolling {
		t.Peers, t.Voters, t.Delay.Most = max(t.Peers, 3), max(t.Voters, 3), t.TTL/80
		t.Faults &= Crashes | Stops | Wipes | Pauses | Cuts | Clocks
	}
	t.Delay.Least = t.Delay.Most / 4
	t.Load = Load{Think: Span{0, 4 * t.TTL >> rng.IntN(4)}, Work: Span{1, t.TTL >> rng.IntN(5)}}
	return t
}

// mover lets the programs of a timed run act.
type mover struct {
	*driver
	rolling bool
	odds    [len(deedNames)]int // a deed is tried in one of so many rounds; 0: never
	late    int                 // percent of the calls that take long
	states  []*moverState
}

// moverState is what a mover remembers about a program.
type moverState struct {
	*program
	movedAt algo.Duration
	stuck   [maxPeers]algo.Duration // until when its calls to a peer are held up
	out     bool                    // it has unlocked
	revoked bool
	endsBy  algo.Duration // when a forced end that has reached the voters must show; 0: none has
}

func newMover(d *driver, rolling bool) *mover {
	m := &mover{driver: d, rolling: rolling}
	for what := range m.odds {
		m.odds[what] = d.rng.IntN(2) * (16 << d.rng.IntN(4))
	}
	m.odds[unlocks], m.odds[moves] = 16<<d.rng.IntN(4), 4<<d.rng.IntN(5)
	m.odds[writes], m.odds[reads] = 2<<d.rng.IntN(4), 4<<d.rng.IntN(3)
	m.odds[issues], m.odds[arrives] = 0, 0
	m.odds[revokes] *= 2
	if !rolling {
		m.late = 15 * d.rng.IntN(3)
	}
	if d.restarting { // Programs only work and unlock, and move when their peer stops.
		m.odds = [len(deedNames)]int{unlocks: 1 << d.rng.IntN(3), writes: m.odds[writes], reads: m.odds[reads]}
	}
	return m
}

// issue lets the holder of a step ask for a ticket in most cases, and reports whether it has.
func (m *mover) issue(holder Step) bool {
	key := uint64(len(m.states) + 1)
	if key > math.MaxUint8 || m.rng.IntN(3) == 0 {
		return false
	}
	s := programStep(key, issues, int(holder.Peer))
	s.Lock = holder.Lock
	m.do(s)
	if p := m.net.program(key); p != nil {
		m.states = append(m.states, &moverState{program: p, movedAt: m.net.passed})
	}
	return true
}

// round lets every program act, and puts the next round on the agenda.
func (m *mover) round() {
	for _, p := range m.states {
		if m.rolling {
			m.judge(p)
		}
		m.choose(p)
		for i := range m.peers {
			for m.net.passed >= p.stuck[i] && m.try(p, arrives, i) {
			}
			// A peer lets go when its program has been silent for a while.
			if (i != p.peer || !m.net.believes(p.program)) && m.rng.IntN(16) == 0 {
				m.try(p, letsGo, i)
			}
		}
	}
	m.agenda.set(m.moving(), m.net.passed+Span{1, m.net.TTL / 20}.draw(m.rng))
}

// choose lets a program move on if its peer does not renew, and draws what else happens to it.
func (m *mover) choose(p *moverState) {
	ttl, waited := m.net.TTL, m.net.passed-p.movedAt
	if waited > 3*ttl && !m.net.believes(p.program) {
		return
	}
	served := p.carried && m.net.left(p.lease) > ttl*3/4-2*m.delay.Most
	if !served && waited > max(ttl/10, 4*m.delay.Most) {
		m.try(p, moves, (p.peer+1)%len(m.peers))
	}
	for k, odds := range m.odds {
		what, i := deed(k), p.peer
		if odds == 0 || m.rng.IntN(odds) > 0 || m.rolling && !served && (what == moves || what == letsGo) {
			continue
		}
		if m.restarting && !p.carried { // No peer would hear an unlock, so the lease would have to run out.
			continue
		}
		if what == moves || what >= repeats {
			i = m.rng.IntN(len(m.peers))
		}
		m.try(p, what, i)
	}
}

// try takes a step of a program if it is possible, and reports whether it was.
func (m *mover) try(p *moverState, what deed, i int) bool {
	s, now := programStep(p.ticket.Key, what, i), m.net.passed
	if what == downgrades {
		s.Share = algo.Share{Take: 1, Of: m.net.Parts}
	}
	if m.net.broken != nil || what > moves && m.halted(i) || !m.net.Possible(s) {
		return false
	}
	if what <= moves && p.callTo(i) < 0 && m.rng.IntN(100) < m.late {
		p.stuck[i] = now + Span{0, 2 * m.net.TTL >> m.rng.IntN(4)}.draw(m.rng)
	}
	switch what {
	case moves:
		p.movedAt = now
	case unlocks:
		p.out = true
	case revokes:
		if p.revoked = true; p.endsBy == 0 && m.hasMajority(i) && m.plan.next > now+m.delay.Most && !m.reconnecting(i) {
			p.endsBy = now + m.net.versions.longest*9/8
		}
	}
	m.do(s)
	return true
}

// reconnecting reports whether a link of peer i still waits for a contact.
func (m *mover) reconnecting(i int) bool {
	for j := range m.peers {
		if p := m.net.pair(i, j); j != i && p.link != p.now {
			return true
		}
	}
	return false
}

// judge checks what a rolling run promises to a program.
func (m *mover) judge(p *moverState) {
	if p.voided && p.endsBy == 0 {
		p.endsBy = m.net.passed + m.net.versions.longest*9/8
	}
	switch believes := m.net.believes(p.program); {
	case m.net.broken != nil:
	case believes && p.endsBy > 0 && m.net.passed > p.endsBy:
		m.net.broken = fmt.Errorf("program %d still holds the lock a lease after a forced end", p.ticket.Key)
	case !believes && p.issued && !p.out && !p.revoked:
		m.net.broken = fmt.Errorf("program %d has lost its hold, although only one peer failed at a time", p.ticket.Key)
	}
}

// roll lets one peer fail, and puts off the next fault until that peer votes again.
func (m *mover) roll(f fault) {
	if f.kind == Cuts {
		f.links = between(len(m.peers), func(i, j int) bool { return i == f.peer || j == f.peer })
	}
	m.schedule(f, 0)
	m.plan.next = m.net.passed + f.lasts + Span{3 * m.net.TTL / 2, 2 * m.net.TTL}.draw(m.rng)
	m.agenda.set(m.failing(faultSlots), m.plan.next)
}
