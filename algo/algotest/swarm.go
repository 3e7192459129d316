package algotest

import (
	"testing"

	"github.com/conchlock/conch/internal/lab/sim"
)

// swarm plays timed runs, each with its own subset of all features and faults.
func (s Suite) swarm(t *testing.T) {
	for seed := range [...]uint64{Quick: 20, Brief: 2000, Usual: 3000, Deep: 300_000}[s.Effort] {
		r := sim.Timed{
			Algorithm: s.Algorithm, New: s.New, Seed: seed, TTL: s.TTL, Invariant: s.Invariant,
			Leases: true, Open: true, Memos: s.Older != nil, Shares: s.Older != nil, Faults: sim.AllFaults,
		}.Swarm()
		if _, f := r.Run(); f != nil {
			t.Fatalf("swarm, seed %d: %v\n%s\n%s", seed, f, r.Plan(), f.Scenario())
		}
	}
}
