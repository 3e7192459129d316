package cluster

import (
	"fmt"
	"time"

	"github.com/conchlock/conch/internal/text/words"
)

// guests are peers without a vote that come while the others work, make their
// entries, and leave.
type guests struct {
	c       *Cluster
	f       *faults // says what happens
	waiting []*Peer
	inside  []*Peer // come, and not left yet
	leaving []*Peer
}

// due says how many exits there are before a guest comes. The first ones come early, the
// last ones when half of the work is done.
func (cfg *Config) due(guest *Peer) int {
	return 1 + (guest.number-cfg.Peers)*cfg.Peers*cfg.Entries/(2*cfg.Guests)
}

func newGuests(c *Cluster, f *faults) (*guests, error) {
	g := &guests{c: c, f: f}
	for i := range c.cfg.Guests {
		p, err := c.newPeer(c.cfg.Peers + i)
		if err != nil {
			return g, err
		}
		g.waiting = append(g.waiting, p)
	}
	return g, nil
}

// look lets those come and leave whose time it is.
func (g *guests) look(s *stays) error {
	for len(g.waiting) > 0 && s.exits >= g.c.cfg.due(g.waiting[0]) {
		next := g.waiting[0]
		g.waiting = g.waiting[1:]
		g.c.Peers = append(g.c.Peers, next)
		if err := next.Start(g.c.cfg.Entries); err != nil {
			return err
		}
		g.f.say("%s comes, without a vote, with %s to make", next.Name, words.Count(g.c.cfg.Entries, "entry"))
		g.inside = append(g.inside, next)
	}
	stay := g.inside[:0]
	for _, p := range g.inside {
		if s.left[p.Name] < g.c.cfg.Entries || g.f.busy(p) {
			stay = append(stay, p)
			continue
		}
		p.expected.Store(true)
		p.quit()
		g.f.say("%s has made them, and leaves", p.Name)
		g.leaving = append(g.leaving, p)
	}
	g.inside = stay
	return nil
}

// done says that all have come and are about to be gone.
func (g *guests) done() bool { return len(g.waiting)+len(g.inside) == 0 }

// wait waits until those who leave have left.
func (g *guests) wait() error {
	deadline := time.After(10 * time.Second)
	for _, p := range g.leaving {
		select {
		case <-p.done:
		case <-deadline:
			p.cmd.Process.Kill()
			<-p.done
			return fmt.Errorf("peer %s did not end when told to, and was killed", p.Name)
		}
		if err := p.failure(); err != nil {
			return err
		}
	}
	return nil
}
