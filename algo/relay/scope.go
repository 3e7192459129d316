package relay

import (
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
)

// scope is what all parts of one lock have in common: the process, the queue, and the
// means to send.
type scope struct {
	*Process
	name     string
	queue    queue
	hearsay  hearsay
	loopback *lock // receives what this peer sends to itself
}

// send sends a message that an entry needs.
func (s *scope) send(to int, m algo.Message, why algo.Reason) {
	s.post(to, algo.Output{Message: m, Why: why})
}

// upkeep sends a message that no entry needs.
func (s *scope) upkeep(to int, m algo.Message, why algo.Reason) {
	s.post(to, algo.Output{Message: m, Upkeep: true, Why: why})
}

// post sends the message of an output. What a peer sends to itself is handled before post
// returns (section 1).
func (s *scope) post(to int, o algo.Output) {
	switch {
	case to < 0:
	case to == s.me:
		s.loopback.receive(s.me, o.Message)
	case s.peers[to].incarnation != 0 && !s.spares(to, o.Message):
		o.Kind, o.To = algo.Send, s.names[to]
		s.emit(o)
	}
}

// emit adds an output about this lock to the present step.
func (s *scope) emit(o algo.Output) {
	o.Lock = s.name
	s.out = append(s.out, o)
}

// receipt pairs the clock reading in a message with the receiver's (section 2).
type receipt struct {
	asked algo.Instant // by the sender's clock
	got   algo.Instant // by this peer's
}

// lease turns an instant of this peer's clock into a lease for the sender.
func (r receipt) lease(until algo.Instant) msg.Lease {
	return msg.Lease{Asked: r.asked, Length: until.Sub(r.got)}
}

// deadlineOf turns a lease into an instant of this peer's clock (section 2). It returns 0
// for a lease that no honest peer grants.
func (p *Process) deadlineOf(m msg.Lease) algo.Instant {
	if m.Asked > p.now || m.Length < 0 || m.Length > 4*p.longest() {
		return 0
	}
	return m.Asked.Add(m.Length - p.slack(m.Length))
}
