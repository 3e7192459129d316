package wholestack

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/view"
)

// This file has the episodes in which a machine gets a new address, or is copied to one. Nobody ever
// vouches for an address.

const (
	copyMachine = "copy"
	twinLock    = "twin" // Only a member and the copies use it.
)

// moveEpisode gives a voter's machine a new address. The move meets crashes, and faults elsewhere.
func (o *operator) moveEpisode() {
	name := pick(o.rng, o.voters())
	o.count("move")
	if o.logf("* move %s to %s", name, o.world.Move(name)); o.rng.IntN(2) == 0 {
		o.wait(upTo(o.rng, settling))
	}
	o.stop(name)
	o.empty = name
	m := &machine{run: o.run, rng: o.fork(), machine: name, name: name}
	o.background.Go(m.crashWhileMoving)
	if !o.gentle {
		o.causeFaults(o.rng.IntN(3))
	}
	o.mend()
	o.comeBack(m)
}

// copyEpisode starts a copy of a voter at a new address, and lets the two compete for a lock. An early
// snapshot of the founder tries that, too.
func (o *operator) copyEpisode() {
	name := pick(o.rng, o.voters())
	o.count("copy")
	o.logf("* copy %s to %s", name, o.world.Move(copyMachine))
	o.world.Copy(name, copyMachine)
	o.empty = name
	o.separate(name)
	twin := &machine{run: o.run, rng: o.fork(), machine: copyMachine, name: name}
	ctx, stop := context.WithCancel(context.Background())
	var twins sync.WaitGroup
	for _, p := range []*program{o.inPeer("twin", name, (*program).hog, time.Second), twin.program()} {
		twins.Go(func() { p.work(ctx) })
	}
	early := o.earlyCopy()
	twins.Go(func() { twin.keepRunning(ctx) })
	twins.Go(func() { early(ctx) })
	o.wait(settling)
	o.causeFaults(o.rng.IntN(3))
	o.wait(settling)
	stop()
	twins.Wait()
	o.mend()
	for _, other := range o.names {
		o.world.SetCut(copyMachine, other, false)
	}
	// The voters may still decide on the copy's last request.
	o.wait(settling)
	o.insist(conch.Change{TTL: o.latest().TTL})
	if o.stop(name); o.addrOf(name) == o.world.Addr(copyMachine) {
		o.count("copy as the member")
		o.logf("* the copy has become %s, and its disk goes to that machine", name)
		o.cluster.Stop(name)
		o.world.Copy(copyMachine, name)
		o.world.Move(copyMachine)
	}
	o.comeBack(&machine{run: o.run, rng: o.fork(), machine: name, name: name})
}

// separate usually gives a member and its copy half of the other voters each, so that both would have a
// majority if the copy had a vote. Otherwise it isolates the original, or cuts nothing.
func (o *operator) separate(name string) {
	others := shuffled(o.rng, slices.DeleteFunc(o.voters(), func(v string) bool { return v == name }))
	switch draw := o.rng.IntN(8); {
	case draw < 5:
		side := others[:len(others)/2]
		o.count("copy behind a partition")
		o.logf("* cut the copy and %v from the others", side)
		o.cluster.Cut(side...)
		for _, other := range o.names {
			o.world.SetCut(copyMachine, other, !slices.Contains(side, other))
		}
	case draw < 7:
		o.logf("* isolate %s", name)
		o.cluster.Cut(name)
		o.world.SetCut(copyMachine, name, true)
	}
}

// addrOf returns the address that the latest configuration has for a member.
func (r *run) addrOf(name string) string {
	members := r.latest().Members
	switch i := slices.IndexFunc(members, func(m view.Member) bool { return m.Name == name }); {
	case i < 0:
		return ""
	case members[i].ConfiguredAddr != "":
		return members[i].ConfiguredAddr
	default:
		return members[i].Addr
	}
}

// comeBack checks that a machine returns by itself to a cluster without faults, and ends the episode.
func (o *operator) comeBack(m *machine) {
	o.cluster.Stop(m.name)
	err := within(3*time.Minute, func(ctx context.Context) error {
		for {
			err := m.runOnce(ctx, func(p *conch.Peer) bool { return p.Health().Majority })
			if !errors.Is(err, conch.ErrMoved) {
				return err
			}
		}
	})
	if err != nil {
		o.failf("%s does not come back at %s, although nothing is broken: %v", m.name, o.world.Addr(m.name), err)
		return
	}
	o.empty = ""
	o.repair()
	if got, want := o.addrOf(m.name), o.world.Addr(m.name); got != want && !o.failed() {
		o.failf("%s is at %s, but the cluster has recorded %s", m.name, want, got)
	}
}

// hog holds the lock of the twins for most of the time.
func (p *program) hog(ctx context.Context) {
	if h, err := p.acquire(ctx, twinLock, false, false); err == nil {
		pause(h.Context(), firstTTL)
		p.holds.unlock(h, false)
	}
}

// machine runs the peer of a member outside package conchtest, which expects every start to succeed.
type machine struct {
	*run
	rng           *rand.Rand
	machine, name string
	peer          atomic.Pointer[conch.Peer] // the latest one, or nil
}

// program returns one that hogs the lock at the machine's peer.
func (m *machine) program() *program {
	p := m.newProgram("twin", m.machine, func(p *program, ctx context.Context) {
		if m.peer.Load() != nil {
			p.hog(ctx)
		}
	}, time.Second)
	p.api = func() api { return m.peer.Load() }
	return p
}

// runOnce starts the peer, and crashes it when done is true or ctx ends. It returns why the peer has
// stopped, unless that was done.
func (m *machine) runOnce(ctx context.Context, done func(*conch.Peer) bool) error {
	cfg := conch.Config{Name: m.name, Logger: slog.New(slog.DiscardHandler)}
	if m.rng.IntN(8) > 0 { // Otherwise it waits for half a minute first.
		cfg.Advertise = m.world.Addr(m.machine)
	}
	peer, err := m.world.JoinOn(ctx, m.machine, cfg)
	if m.logf("* start %s on the machine %s, with the address %q: %v", m.name, m.machine, cfg.Advertise, err); err != nil {
		return err
	}
	m.peer.Store(peer)
	for err == nil && !done(peer) {
		if err = peer.Err(); !pause(ctx, firstTTL/8) {
			err = fmt.Errorf("%w: %s", ctx.Err(), peer.Health())
		}
	}
	m.logf("* crash %s on the machine %s: %v", m.name, m.machine, err)
	m.world.Crash(peer)
	return errors.Join(err, peer.Close())
}

// keepRunning starts the peer again whenever its address asks for that, as conch peer does.
func (m *machine) keepRunning(ctx context.Context) {
	for errors.Is(m.runOnce(ctx, func(*conch.Peer) bool { return false }), conch.ErrMoved) {
	}
}

// crashWhileMoving ends some starts at a random time, or at one of the three writes of a move.
func (m *machine) crashWhileMoving() {
	defer m.world.FailAfter(m.machine, -1)
	for range 1 + m.rng.IntN(3) {
		writes, limit := m.rng.IntN(4)-1, 2*longestTTL
		if writes < 0 {
			limit = upTo(m.rng, limit)
		}
		m.world.FailAfter(m.machine, writes)
		_ = within(limit, func(ctx context.Context) error { return m.runOnce(ctx, func(*conch.Peer) bool { return false }) }) // It always fails.
		if m.peer.Load() != nil {
			continue
		}
		if m.count("crash in a move"); m.rng.IntN(4) == 0 {
			m.logf("* move %s again, to %s", m.name, m.world.Move(m.machine))
		}
	}
}
