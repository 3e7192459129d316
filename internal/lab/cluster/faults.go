package cluster

import (
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/conchlock/conch/algo/roster"
	"github.com/conchlock/conch/internal/lab/check"
	"github.com/conchlock/conch/internal/text/words"
)

// KillDue is appended to the path of the shared file. A file of that name exists until the holder has
// been killed, and keeps holders inside.
const KillDue = ".kill"

func (cfg *Config) killDue() string { return filepath.Join(cfg.Dir, check.SectionFile+KillDue) }

// faults is what Run does to the peers: it kills one while it is inside, and then
// others, at moments that the seed decides, never more than a minority at a time.
// Each is started again.
type faults struct {
	cfg     *Config
	c       *Cluster
	out     io.Writer
	random  *rand.Rand
	started time.Time

	moments []int // before how many exits which of the others is killed, sorted
	crashed bool  // the holder was killed
	killed  time.Time
	back    bool // somebody has entered since
	down    []*outage
	after   []*Peer // started again, not yet inside again

	active time.Time // when somebody last entered or left
	pause  time.Duration
}

// outage is a peer that was killed.
type outage struct {
	p       *Peer
	restart time.Time // when it is started again; zero: when somebody else has entered
	started bool
	settled time.Time // once started: when it takes part like the others
}

func newFaults(c *Cluster, out io.Writer) *faults {
	cfg := &c.cfg
	f := &faults{cfg: cfg, c: c, out: out, random: rand.New(rand.NewPCG(cfg.Seed, 2)), started: time.Now()}
	most := max(cfg.Peers*cfg.Entries*3/4, 1)
	for range cfg.Kill {
		f.moments = append(f.moments, 1+f.random.IntN(most))
	}
	slices.Sort(f.moments)
	return f
}

// done says that everything planned was done, and that everybody is there.
func (f *faults) done() bool {
	return f.back == (f.cfg.KillHolder > 0) && len(f.moments) == 0 &&
		!slices.ContainsFunc(f.down, func(d *outage) bool { return !d.started || !d.p.Listens() })
}

func (f *faults) say(format string, args ...any) {
	fmt.Fprintf(f.out, "  %6.2f s  %s\n", time.Since(f.started).Seconds(), fmt.Sprintf(format, args...))
}

// look does what is due, with what the shared file says now.
func (f *faults) look(s *stays) error {
	now := time.Now()
	if s.changed {
		if !f.active.IsZero() {
			f.pause = max(f.pause, now.Sub(f.active))
		}
		f.active = now
	}
	if f.cfg.KillHolder > 0 && !f.crashed {
		if s.enters >= f.cfg.KillHolder && s.inside.name != "" {
			return f.killHolder(s)
		}
		return nil // the others are killed later
	}
	for _, x := range s.news {
		f.entered(x, now)
	}
	if err := f.restart(s, now); err != nil {
		return err
	}
	if len(f.moments) > 0 && s.exits >= f.moments[0] && len(f.down) < f.cfg.minority() && (!f.crashed || f.back) {
		return f.killOther(s)
	}
	return nil
}

// entered tells of an entry, if it is the first one after a kill or that of a
// peer that was started again.
func (f *faults) entered(x entry, now time.Time) {
	if f.crashed && !f.back {
		f.back = true
		f.say("%s enters %s after the kill, with token %s", x.name, round(now.Sub(f.killed)), x.token)
		for _, d := range f.down {
			if d.restart.IsZero() {
				d.restart = now
			}
		}
	}
	f.after = slices.DeleteFunc(f.after, func(p *Peer) bool {
		if p.Name == x.name {
			f.say("%s is inside again, with token %s", x.name, x.token)
		}
		return p.Name == x.name
	})
}

// killHolder kills the peer that lingers inside.
func (f *faults) killHolder(s *stays) error {
	p := f.c.find(s.inside.name)
	if err := p.Kill("by the demo"); err != nil {
		return err
	}
	f.crashed, f.killed = true, time.Now()
	f.say("%s is killed (-9) inside the critical section, with token %s", p.Name, s.inside.token)
	d := &outage{p: p}
	if !roster.Leases(f.cfg.Algorithm) || f.cfg.minority() == 0 {
		// Long enough to see that nobody enters.
		d.restart = f.killed.Add(f.cfg.TTL)
		f.say("the others wait for it: %s", f.waiting())
	}
	f.down = append(f.down, d)
	return os.Remove(f.cfg.killDue())
}

// waiting says why nobody can take over.
func (f *faults) waiting() string {
	if roster.Leases(f.cfg.Algorithm) {
		return fmt.Sprintf("%s needs a majority, and %s left", f.cfg.Algorithm, isAre(f.cfg.Peers-1))
	}
	return f.cfg.Algorithm + " survives no crash, it needs every peer"
}

func isAre(n int) string {
	if n == 1 {
		return "one peer is"
	}
	return fmt.Sprintf("%d peers are", n)
}

// killOther kills a peer that is not inside.
func (f *faults) killOther(s *stays) error {
	var up []*Peer
	for _, p := range f.c.Peers {
		if p.Name != s.inside.name && !p.expected.Load() && !slices.ContainsFunc(f.down, func(d *outage) bool { return d.p == p }) {
			up = append(up, p)
		}
	}
	if len(up) == 0 {
		return nil
	}
	f.moments = f.moments[1:]
	p := up[f.random.IntN(len(up))]
	if err := p.Kill("by the demo"); err != nil {
		return err
	}
	f.say("%s is killed (-9)", p.Name)
	f.down = append(f.down, &outage{p: p, restart: time.Now().Add(f.cfg.TTL/2 + time.Duration(f.random.Int64N(int64(f.cfg.TTL)+1)))})
	f.after = slices.DeleteFunc(f.after, func(x *Peer) bool { return x == p })
	return nil
}

// restart starts those again whose time has come. After that a peer may be of
// no use to the others for about a TTL, as long as it does not know what it has
// promised before; until then it counts as missing.
func (f *faults) restart(s *stays, now time.Time) error {
	f.down = slices.DeleteFunc(f.down, func(d *outage) bool { return d.started && now.After(d.settled) })
	for _, d := range f.down {
		if d.started || d.restart.IsZero() || now.Before(d.restart) {
			continue
		}
		left := f.cfg.Entries - s.left[d.p.Name]
		if err := d.p.Start(left); err != nil {
			return err
		}
		d.started, d.settled = true, now.Add(f.cfg.TTL+f.cfg.TTL/2)
		f.say("%s is started again, with %s to make", d.p.Name, words.Count(left, "entry"))
		if left > 0 {
			f.after = append(f.after, d.p)
		}
	}
	return nil
}

// busy says that a peer is down, or was started again and has yet to enter.
func (f *faults) busy(p *Peer) bool {
	return slices.Contains(f.after, p) || slices.ContainsFunc(f.down, func(d *outage) bool { return d.p == p })
}

// conclude says what it was like for those who were not killed.
func (f *faults) conclude() {
	fmt.Fprintf(f.out, "the longest time in which nobody entered or left was %s\n", round(f.pause))
}

func (c *Cluster) find(name string) *Peer {
	return c.Peers[slices.IndexFunc(c.Peers, func(p *Peer) bool { return p.Name == name })]
}

// round makes a duration short enough to read.
func round(d time.Duration) time.Duration {
	if d < time.Second {
		return d.Round(time.Millisecond)
	}
	return d.Round(10 * time.Millisecond)
}
