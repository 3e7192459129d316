package sim

import (
	"fmt"
	"slices"

	"github.com/conchlock/conch/algo"
)

// program is a holder that has asked for a ticket, and can take its hold from peer to peer
// (see algo.Carrier). It keeps rule 48 of docs/internals/relay.md. Its calls can be late.
// Answers reach it at once, which lets it believe for as long as it possibly could.
type program struct {
	ticket  algo.Ticket // of its latest move; the Key is its number in the network
	lock    int
	voided  bool   // A peer has confirmed its forced end.
	issued  bool   // it has got the ticket
	peer    int    // to which it has moved last
	carried bool   // that peer has accepted the hold, and has not reported it lost
	settled uint64 // the latest move that was accepted
	route   []int  // the peer of each move
	lease   lease
	calls   []call  // on their way, oldest first
	replays []shown // the used tickets that were shown again while it held the lock
}

// lease says how long a program believes in its hold. The zero value has ended.
type lease struct {
	peer        int // which has announced it
	incarnation algo.Incarnation
	behind      algo.Duration // as in local
	deadline    algo.Instant
	wiped       bool // that peer has lost its disk since
}

// call is an input that a program has sent to a peer. Its Ticket names the session.
type call struct {
	peer int
	in   algo.Input
}

// shown is a move of a ticket at a peer.
type shown struct {
	peer int
	move uint64
}

// forgedNumber is far above all real tokens, so that it shows if a peer takes it up.
const forgedNumber algo.Token = 1 << 50

// program returns the program with a number, or nil.
func (n *Network) program(key uint64) *program {
	for _, p := range n.programs {
		if p.ticket.Key == key {
			return p
		}
	}
	return nil
}

// left returns how much remains of a lease.
func (n *Network) left(l lease) algo.Duration {
	return l.deadline.Sub(n.counted(l.peer, n.passed-l.behind))
}

// believes reports whether a program believes that it holds its lock.
func (n *Network) believes(p *program) bool { return n.left(p.lease) > 0 }

// leaseOf returns a lease that peer i announces.
func (n *Network) leaseOf(i int, deadline algo.Instant) lease {
	return lease{peer: i, incarnation: n.peers[i].incarnation, behind: n.peers[i].behind, deadline: deadline}
}

// send puts a call to the program's present peer on its way.
func (p *program) send(in algo.Input) {
	in.Ticket = new(p.ticket)
	p.calls = append(p.calls, call{p.peer, in})
}

// callTo returns the place of the oldest call that is on its way to peer i, or -1.
func (p *program) callTo(i int) int {
	return slices.IndexFunc(p.calls, func(c call) bool { return c.peer == i })
}

// tellProgram gives an output of peer i about a ticket to its program, and judges it.
func (n *Network) tellProgram(i int, o algo.Output) error {
	t, p := *o.Ticket, n.program(o.Ticket.Key)
	if p == nil || t.Number != p.ticket.Number {
		if o.Kind != algo.Rejected {
			return fmt.Errorf("%s accepts a ticket that is made up", n.names[i])
		}
		return nil
	}
	if !n.believes(p) {
		return nil
	}
	if o.Kind == algo.Resumed && slices.Contains(p.replays, shown{i, t.Move}) {
		return fmt.Errorf("%s accepts move %d of program %d, which was used before", n.names[i], t.Move, t.Key)
	}
	p.voided = p.voided || o.Kind == algo.Voided
	if i != p.peer || t.Move != p.ticket.Move {
		return nil
	}
	switch o.Kind {
	case algo.Issued:
		p.issued, p.ticket.Term = true, t.Term
	case algo.Resumed, algo.Extend:
		p.carried, p.settled = true, t.Move
		if l := n.leaseOf(i, o.Deadline); n.left(l) > n.left(p.lease) {
			p.lease = l
		}
	case algo.Lost:
		p.carried = false
	case algo.Written, algo.Shown:
		return n.answer(i, p.lock, o)
	}
	return nil
}

// restartPrograms ends the sessions of peer i, which has just started again. It excuses a
// program whose lease no peer can know of, as bindsNobody does.
func (n *Network) restartPrograms(i int, wiped bool) {
	for _, p := range n.programs {
		l := &p.lease
		p.carried = p.carried && p.peer != i
		l.wiped = l.wiped || wiped && l.peer == i
		known := n.Open || !l.wiped
		for j := range n.peers {
			first := n.pair(j, l.peer).first
			known = known || first != 0 && first <= l.incarnation
		}
		if !known {
			*l = lease{}
		}
	}
}

// carrying returns the ticket under which this peer carries the hold with a number, or nil.
func (p *local) carrying(lock string, number algo.Token) *algo.Ticket {
	for _, c := range p.carries {
		if c.lock == lock && c.ticket.Number == number {
			return c.ticket
		}
	}
	return nil
}

// carry is a hold that a peer carries, as its runtime knows it.
type carry struct {
	lock   string
	ticket *algo.Ticket
}

// followCarried keeps the list of carried holds through a step. It sets Ticket in every
// output that is about one of them.
func (p *local) followCarried(in algo.Input, place int, out []algo.Output) {
	drop := func(t *algo.Ticket) {
		p.carries = slices.DeleteFunc(p.carries, func(c carry) bool { return c.ticket == t })
	}
	rejected := func(o algo.Output) bool { return o.Kind == algo.Rejected && o.Ticket.Key == in.Ticket.Key }
	if in.Kind == algo.Issue && !slices.ContainsFunc(out, rejected) {
		p.carries = append(p.carries, carry{in.Lock, in.Ticket})
		p.leave(place)
	}
	for k := range out {
		switch o := &out[k]; {
		case o.Kind == algo.Resumed:
			p.carries = append(p.carries, carry{o.Lock, o.Ticket})
		case ofCaller(o.Kind) && o.Kind != algo.Enter:
			if o.Ticket = p.carrying(o.Lock, o.Token); o.Kind == algo.Lost {
				drop(o.Ticket)
			}
		}
	}
	if in.Kind == algo.Release || in.Kind == algo.LetGo {
		drop(in.Ticket)
	}
	if in.Kind == algo.Stop { // This step may still have reported the loss of a hold.
		p.carries = nil
	}
}
