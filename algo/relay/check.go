package relay

import (
	"cmp"
	"errors"
	"fmt"
)

// Check implements algo.Process: it tests the invariants of Process.
func (p *Process) Check() error {
	for _, l := range p.sorted() {
		if err := l.check(); err != nil {
			return fmt.Errorf("%s, lock %q: %w", p.site.Self, l.site.Name, err)
		}
	}
	return nil
}

func (l *lock) check() error {
	if l.idle() && l.wake > l.site.Now { // Otherwise it is about to be.
		return errors.New("invariant 1: it could be forgotten")
	}
	if l.unsettled {
		return errors.New("invariant 8: it has received a message, and taken no step since")
	}
	return cmp.Or(l.voter.View().Check(), l.holder.View().Check(l.parked), l.site.Queue.Check())
}
