package wholestack

import (
	"context"
	"fmt"
	"log/slog"
	"testing"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/sys/env"
)

// This file has the copies from the time when the founder was alone. Their disk says that they are a majority.

const (
	founder      = "a"
	earlyDisk    = "snapshot" // No peer runs on this machine.
	earlyMachine = "early"
	earlyAddr    = "10.0.0.9:7400"
)

// growFromFounder takes a snapshot of the only member, and then adds the other machines.
func (r *run) growFromFounder(t *testing.T) {
	env.Open(r.cluster).Copy(founder, earlyDisk)
	for _, name := range r.names[1:] {
		r.cluster.Add(name)
	}
	err := eventually(func(context.Context) error {
		for _, p := range r.cluster.Peers() {
			if h := p.Health(); !h.Ready || len(h.Voters) < min(r.wanted, len(r.names)) {
				return fmt.Errorf("%s is not ready, or lacks voters: %s", p.Name(), h)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	r.cluster.Settle()
}

// earlyCopy prepares the snapshot at a new address, with settings that it may have inherited. The function
// starts it and, if that succeeds, competes for the lock of the twins until ctx ends.
func (o *operator) earlyCopy() func(ctx context.Context) {
	cfg := pick(o.rng, []conch.Config{{}, {Listen: ":7400"}, {Advertise: "a.example"}, {Advertise: earlyAddr, AdvertiseDetected: true}})
	cfg.Name, cfg.Logger = founder, slog.New(slog.DiscardHandler)
	o.world.Copy(earlyDisk, earlyMachine)
	o.world.MoveTo(earlyMachine, earlyAddr)
	hidden := o.rng.IntN(4) > 0
	if o.world.SetCut(earlyMachine, founder, hidden); hidden {
		o.count("early copy behind a partition")
	}
	m := &machine{run: o.run, machine: earlyMachine, name: founder}
	hog := m.program()
	return func(ctx context.Context) {
		peer, err := o.world.JoinOn(ctx, earlyMachine, cfg)
		if o.logf("* start the founder's snapshot, with listen %q and advertise %q: %v", cfg.Listen, cfg.Advertise, err); err == nil {
			defer peer.Close()
			m.peer.Store(peer)
			hog.work(ctx)
		}
	}
}
