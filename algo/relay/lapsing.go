package relay

import "github.com/conchlock/conch/algo"

// The methods in this file let a view explain why a lock without a holder cannot be had. They change
// no state.

// Sharers lists who may share a lock, as this peer knows it as a voter and as the owner of the token.
// A sharer can be listed twice, and may have left without a word.
//
// Carried has those of them whose tickets this voter knows. They do say when they leave.
func (p *Process) Sharers(lock string) (all, carried []algo.Sharer) {
	l := p.locks[lock]
	if l == nil {
		return nil, nil
	}

	voter := l.voter.View()
	for _, s := range voter.Sharers() {
		all = append(all, s.Sharer)
	}
	for _, s := range l.holder.View().Room() {
		all = append(all, s.Sharer)
	}
	for _, stub := range voter.Stubs() {
		s := voter.Sharers().Find(stub.Number)
		if s != nil && !stub.Void {
			carried = append(carried, s.Sharer)
		}
	}
	return all, carried
}

// Shared lists the locks for which [Process.Sharers] lists any, in no order.
func (p *Process) Shared() []string {
	var list []string
	for name, l := range p.locks {
		if len(l.voter.View().Sharers())+len(l.holder.View().Room()) > 0 {
			list = append(list, name)
		}
	}
	return list
}
