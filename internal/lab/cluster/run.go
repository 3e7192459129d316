package cluster

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/conchlock/conch/internal/lab/check"
)

const (
	tick  = 5 * time.Millisecond
	stall = 2 * time.Minute // without an entry for so long, Run gives up: never because the machine is busy
)

// Run starts peers, does to them what the configuration says, and ends them when each has
// made its entries. It tells on out who was killed, who came, and how it went on.
func Run(ctx context.Context, cfg Config, out io.Writer) error {
	if cfg.KillHolder > 0 {
		if err := os.WriteFile(cfg.killDue(), nil, 0o644); err != nil {
			return err
		}
		defer os.Remove(cfg.killDue())
	}
	c, err := Start(cfg)
	if err != nil {
		return err
	}
	f := newFaults(c, out)
	faulty := cfg.KillHolder > 0 || cfg.Kill > 0
	if faulty || cfg.Guests > 0 {
		fmt.Fprintln(out)
	}
	g, err := newGuests(c, f)
	if err == nil {
		err = c.waitForEntries(ctx, (cfg.Peers+cfg.Guests)*cfg.Entries, f, g)
	}
	if err == nil && faulty {
		f.conclude()
	}
	return cmp.Or(err, g.wait(), c.Stop(context.Background()))
}

// waitForEntries waits until the shared file has that many exits, and lets f and g
// do what they want to do to the peers in the meantime.
func (c *Cluster) waitForEntries(ctx context.Context, want int, f *faults, g *guests) error {
	tick := time.NewTicker(tick)
	defer tick.Stop()
	s := &stays{path: filepath.Join(c.cfg.Dir, check.SectionFile), left: make(map[string]int)}
	changed := time.Now()
	for {
		select {
		case <-ctx.Done():
			return fmt.Errorf("interrupted after %d of %d entries", s.exits, want)
		case p := <-c.ended:
			return fmt.Errorf("peer %s ended by itself (%v): %s", p.Name, p.err, p.lastWords())
		case <-tick.C:
		}
		if err := s.update(); err != nil {
			return err
		}
		if s.changed {
			changed = time.Now()
		}
		if err := f.look(s); err != nil {
			return err
		}
		if err := g.look(s); err != nil {
			return err
		}
		if s.exits >= want && f.done() && g.done() {
			return nil
		}
		if stall := max(stall, 4*c.cfg.TTL); time.Since(changed) > stall {
			return fmt.Errorf("no entry for %s, %d of %d were made", stall, s.exits, want)
		}
	}
}
