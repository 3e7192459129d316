package relay

import (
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
	o, c := &l.owner, &l.candidate
	winner := c.own == c.won && o.owns && c.first
	switch {
	case l.idle() && l.wake > l.site.Now: // else it is about to be
		return errors.New("invariant 1: it could be forgotten")
	case o.inside && (!o.owns || o.number > o.ceiling):
		return fmt.Errorf("invariant 3: inside with number %d, confirmed to %d, owner %t", o.number, o.ceiling, o.owns)
	case l.parked != nil && l.parked == o.seat && !o.inBundle():
		return errors.New("invariant 7: it is parked for a member that does not stand for its owner")
	case o.inside && c.waits():
		return errors.New("invariant 4: inside with the whole lock, and asking")
	case o.inside && (len(l.stays.list) > 0 || !o.room.empty()):
		return errors.New("invariant 6: inside with the whole lock, beside others")
	case c.waits() && !c.mayAnswer(c.own) && !winner:
		return fmt.Errorf("invariant 4: asks with %v, after %v won", c.own, c.won)
	}
	for _, w := range l.site.Queue.Waiting {
		if s := w.Stamp; s.Peer != l.site.Names[w.Peer] || s.Incarnation != l.site.Peers[w.Peer].Incarnation || l.site.Queue.IsServed(s) {
			return fmt.Errorf("invariant 5: %v is said to wait", s)
		}
	}
	return l.voter.View().Check()
}
