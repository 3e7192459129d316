package relay

import (
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
)

// A step looks at all sharers of its lock, so a step for each sharer in a bundle would take quadratic
// time. Within one call of Process.Step, only the first sharer of a lock therefore takes a step. The
// lock just receives the messages of the others, and takes one more step at the end of the call.
//
// That is safe, because of what a step does before and after it receives a message:
//
//   - Before, it ends the leases that are over. The first step has done that for all holds of the lock,
//     and the clock stands still during the call. So a late answer cannot revive a hold.
//   - After, it does what follows from the new state, and sets the alarm. No promise depends on how
//     soon that happens, and settle does it before the caller sees any output.
//
// The message itself is handled as always: a STAY or STAYED is checked and recorded on receipt.

// batch is the work for members of bundles within one call of Process.Step. No later call depends on
// it, so it is no part of the encoded state.
type batch struct {
	number   uint64        // counts the calls, from 1
	deferred []*msg.Member // members whose messages were received without a step
}

// deliver gives a member's lock a message that a bundle stands for, and returns the lock.
func (p *Process) deliver(from int, s *slot, m algo.Message) *lock {
	l := p.lock(s.Lock)
	s.cached = l

	// Only sharers can be many, so the holder of a whole lock always takes a step.
	if s.Share.Whole() || l.batch != p.batch.number {
		l.batch = p.batch.number
		l.step(algo.Input{Kind: algo.Receive, Lock: s.Lock, From: p.site.Names[from], Message: m})
		return l
	}

	l.parked, l.unsettled = nil, true
	p.batch.deferred = append(p.batch.deferred, s.Member)
	l.Receive(from, m)
	return l
}

// settle takes one step for each lock that has received a message without one.
func (p *Process) settle() {
	for _, m := range p.batch.deferred {
		if l := p.locks[m.Lock]; l != nil && l.unsettled {
			l.step(algo.Input{})
		}
	}
}
