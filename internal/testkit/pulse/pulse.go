// Package pulse measures how late a machine is. Tests of what must happen in time
// need it: when the machine does other things, a process may be late by as much.
package pulse

import (
	"flag"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"testing"
	"time"
)

// Pulse wants to run every few milliseconds, and notes when it could not.
type Pulse struct {
	mu   sync.Mutex
	gaps []gap
}

type gap struct {
	at   time.Time // its end
	late time.Duration
}

const beat = 10 * time.Millisecond

// Start starts a pulse that ends with the test.
func Start(t *testing.T) *Pulse {
	p := &Pulse{}
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		tick := time.NewTicker(beat)
		defer tick.Stop()
		for last := time.Now(); ; {
			select {
			case <-stop:
				return
			case <-tick.C:
			}
			now := time.Now()
			if late := now.Sub(last) - beat; late > beat {
				p.mu.Lock()
				p.gaps = append(p.gaps, gap{now, late})
				p.mu.Unlock()
			}
			last = now
		}
	}()
	t.Cleanup(func() { close(stop); <-stopped })
	return p
}

// Late returns by how much the machine was late in all between two moments.
func (p *Pulse) Late(from, to time.Time) (sum time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, g := range p.gaps {
		if g.at.After(from) && g.at.Add(-g.late).Before(to) {
			sum += g.late
		}
	}
	return sum
}

// Main runs the tests of a package that mostly wait: more of them at once than there are
// processors, unless -parallel says how many.
//
// Tests that were started with nohup, or with & in a script, ignore signals, and so would
// all that they start. Main takes care that this does not.
func Main(m *testing.M) int {
	for _, s := range []os.Signal{syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT} {
		if signal.Ignored(s) {
			signal.Notify(make(chan os.Signal, 1), s) // what is caught is not ignored by a child
		}
	}
	flag.Parse()
	chosen := false
	flag.Visit(func(f *flag.Flag) { chosen = chosen || f.Name == "test.parallel" })
	if !chosen {
		flag.Set("test.parallel", "8")
	}
	return m.Run()
}
