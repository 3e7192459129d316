package sim

import (
	"slices"

	"github.com/conchlock/conch/algo"
)

// Underway is a message on its way.
type Underway struct {
	ID       PacketID // the same for as long as the message is on its way
	From, To int
	Lock     string
	Time     algo.Time // the sender's clock
	Message  algo.Message
}

// PacketID tells the messages of a network apart. It can be compared.
type PacketID struct{ *packet }

// Underway appends every message that is on its way, by sender, receiver and age.
func (n *Network) Underway(dst []Underway) []Underway {
	for i := range n.peers {
		for j := range n.peers {
			for _, q := range n.pair(i, j).queue {
				dst = append(dst, Underway{ID: PacketID{q.packet}, From: i, To: j, Lock: q.lock, Time: q.time, Message: q.message})
			}
		}
	}
	return dst
}

// Standing is where a peer stands with one lock.
type Standing struct {
	Clock       algo.Time
	Incarnation algo.Incarnation
	WaitsFor    []algo.PeerName
	Lent        algo.PeerName // has its vote, as far as it knows; empty without leases
	Left        algo.Duration // until its hold ends, by its own clock; 0 without a lease
	Outlived    algo.Duration // for how long programs that an earlier incarnation served may still believe that they are inside
}

// Standing says where peer i stands with a lock.
func (n *Network) Standing(i, lock int) Standing {
	p := n.peers[i]
	s := Standing{
		Clock:       p.clock.Now(),
		Incarnation: p.incarnation,
		WaitsFor:    p.waitsFor(n.locks, lock),
	}
	if voter, ok := p.process.(algo.Leaser); ok {
		s.Lent, _ = voter.Lent(n.locks[lock])
	}
	for _, f := range n.formers {
		if f.peer == i {
			s.Outlived = max(s.Outlived, f.holds[lock].deadline.Sub(n.formerNow(&f)))
		}
	}
	if d := p.deadline[lock]; p.phase[lock] == inside && d != algo.Never {
		s.Left = d.Sub(n.now(i))
	}
	return s
}

// EntersAtOnce reports whether peer i is idle, and would enter in the step in which it asked for a lock.
func (n *Network) EntersAtOnce(i, lock int) bool {
	p := n.peers[i]
	if p.phase[lock] != idle {
		return false
	}
	ask := algo.Input{Kind: algo.Acquire, Lock: n.locks[lock], Time: p.clock.Now() + 1, Now: n.now(i)}
	return slices.ContainsFunc(p.process.Clone().Step(ask, nil), func(o algo.Output) bool { return o.Kind == algo.Enter })
}

// Possible says whether a step is possible now.
func (n *Network) Possible(s Step) bool { return n.refuse(s) == "" }

// SeesDown says that peer i believes that its link to peer j is down.
func (n *Network) SeesDown(i, j int) bool { return n.pair(i, j).down }

// NextWake says how long it is until a peer waits no longer for time to pass, of
// those that count; false if none of them does.
func (n *Network) NextWake(counts func(i int) bool) (wait algo.Duration, any bool) {
	for i, p := range n.peers {
		at := p.process.Wake()
		if at == algo.Never || !counts(i) {
			continue
		}
		if d := max(n.moment(i, at)-n.passed, 1); !any || d < wait {
			wait, any = d, true
		}
	}
	return wait, any
}
