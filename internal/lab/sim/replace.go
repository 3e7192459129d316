package sim

import (
	"slices"

	"github.com/conchlock/conch/algo"
)

// stop is what a process leaves when it stops in good order. It is handed to the
// next incarnation and nowhere kept: after a crash nobody has it any more.
type stop struct {
	promises []algo.Promise
	all      bool       // they are all that binds the next incarnation
	floor    algo.Token // to which the runtime lowers the floor on disk
	outlived bool       // as algo.Carrier reports it
}

// keeps says that a peer's promises can bind its next incarnation.
func (n *Network) keeps(i int) bool {
	_, ok := n.peers[i].process.(algo.Keeper)
	return ok
}

// keeper says that peers which run this algorithm keep promises.
func keeper(create NewProcess, ttl algo.Duration) bool {
	n, err := NewNetwork(Config{New: create, Peers: Names(1), TTL: ttl})
	return err == nil && n.keeps(0)
}

// stop begins a stop in good order, as the runtime does: the peer gives up what it holds and wants,
// and is told to stop. Until it is replaced, it serves no callers, but still receives messages.
func (n *Network) stop(peer uint8) (Event, error) {
	i, s := int(peer), Step{Op: Stop, Peer: peer}
	e := Event{Step: s}
	for l := range n.locks {
		if at := n.peers[i].phase[l]; at != idle {
			op := [...]Op{waiting: Cancel, inside: Release}[at]
			if err := e.add(n.Do(Step{Op: op, Peer: peer, Lock: uint8(l)})); err != nil {
				return e, err
			}
		}
	}

	for _, p := range n.programs {
		p.carried = p.carried && p.peer != i
	}
	err := e.add(n.step(s, i, algo.Input{Kind: algo.Stop}, nil, 0))
	return e, err
}

// replace starts the next incarnation of a peer that stops in good order. If the peer has not stopped
// yet, it does so now, and hears nothing in between. Its promises are all that the next incarnation
// gets, if it knows them all; otherwise that starts as after a crash. What the peer has sent is on
// its way before the links end.
func (n *Network) replace(s Step) (e Event, err error) {
	i := int(s.Peer)
	if !n.peers[i].stopped {
		e, err = n.stop(s.Peer)
	}
	e.Step = s
	if err != nil {
		return e, err
	}

	e.stop = n.stops[i]
	return e, n.restart(i, false, e.stop)
}

// replaceStopped starts the next incarnation of every peer that has stopped.
func (n *Network) replaceStopped() {
	for i, p := range n.peers {
		if p.stopped {
			n.take(Step{Op: Replace, Peer: uint8(i)})
		}
	}
}

// needsRunningPeer reports whether the runtime refuses a step once its peer has stopped.
func (s Step) needsRunningPeer() bool {
	switch s.Op {
	case Request, Raise, Answer, Adopt, Stop:
		return true
	case Program:
		return s.deed > moves
	}
	return false
}

// saved returns what a peer that has stopped would leave to its next incarnation now.
func (p *local) saved() *stop {
	promises, all := p.process.(algo.Keeper).Promises()
	s := &stop{promises: promises, all: all, floor: p.floor}
	if c, carries := p.process.(algo.Carrier); carries {
		s.outlived = c.Outlived()
	}
	if l, lends := p.process.(algo.Lender); lends {
		s.floor = l.Highest()
	}
	return s
}

// add adds what one step of several did, and passes on its error. Its outputs are
// copied: the next step overwrites them.
func (e *Event) add(p Event, err error) error {
	p.Outputs = slices.Clone(p.Outputs)
	e.parts = append(e.parts, p)
	e.Outputs = append(e.Outputs, p.Outputs...)
	return err
}
