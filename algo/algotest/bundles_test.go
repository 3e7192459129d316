package algotest_test

import (
	"math/rand/v2"
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay"
	"github.com/conchlock/conch/internal/lab/sim"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// TestBundles plays the runs of the swarm, of moves and of changing voters, with peers that bundle
// every hold that they can, and with holds that last for several leases.
func TestBundles(t *testing.T) {
	draws := map[string]func(sim.Timed) sim.Timed{
		"swarm": sim.Timed.Swarm, "moves": sim.Timed.Moving, "voters": sim.Timed.Reconfiguring, "combined": sim.Timed.Combined,
	}
	for name, draw := range draws {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			answers := 0
			count := func(peers []algo.Seen, messages []algo.InFlight) error {
				for _, f := range messages {
					if _, ok := f.Message.(relay.RenewedAll); ok {
						answers++
					}
				}
				return relay.CheckTogether(peers, messages)
			}
			seeds := longtest.Rounds[uint64](5, 100, 400) // The deliberate mistakes need 100.
			for seed := range seeds {
				rng := rand.New(rand.NewPCG(seed, 6))
				r := draw(sim.Timed{
					Algorithm: "relay", New: relay.Bundling{Members: 1 + rng.IntN(4)}.New, Seed: seed, TTL: ttl, Invariant: count,
					Leases: true, Open: true, Memos: true, Shares: true, Faults: sim.AllFaults,
				})
				r.Locks, r.Length = 1+rng.IntN(3), max(r.Length, 6*r.TTL)
				r.Load.Work = sim.Span{Least: r.TTL / 4, Most: r.TTL * algo.Duration(1+rng.IntN(3))}
				if _, f := r.Run(); f != nil {
					t.Fatalf("seed %d: %v\n%s\n%s", seed, f, r.Plan(), f.Scenario())
				}
			}
			if answers == 0 {
				t.Error("no bundle was renewed")
			}
		})
	}
}

// TestBundlesInAnyOrder plays runs without a schedule, in which each step is also taken by a clone.
func TestBundlesInAnyOrder(t *testing.T) {
	for seed := range longtest.Rounds[uint64](50, 200, 2000) {
		r := sim.Random{Algorithm: "relay", New: relay.Bundling{Members: 2}.New, Seed: seed, TTL: ttl, Invariant: relay.CheckTogether, Shares: seed%2 == 0}
		if f := r.Run(); f != nil {
			t.Fatalf("seed %d: %v\n\n%s", seed, f, f.Scenario())
		}
	}
}
