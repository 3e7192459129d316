package relay_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay"
	"github.com/conchlock/conch/internal/lab/sim"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// While disks fail at random, memos are refused, and found again by later terms. The simulator
// checks that no holder sees a memo that is older than one that was confirmed or shown.
func TestFailingDisks(t *testing.T) {
	const ttl = algo.Duration(time.Second)
	weights := map[sim.Op]int{sim.Deliver: 30, sim.Contact: 30, sim.Wake: 30, sim.Up: 4, sim.Sync: 10, sim.Request: 4, sim.Write: 4, sim.Read: 6, sim.Release: 3, sim.Pass: 6}
	told := make(map[algo.OutputKind]int)
	for seed := range longtest.Rounds[uint64](40, 100, 500) {
		rng := rand.New(rand.NewPCG(seed, 0))
		net, err := sim.NewNetwork(sim.Config{New: relay.New, Peers: sim.Names(3 + 2*rng.IntN(2)), TTL: ttl, Linger: ttl / 4, Memos: true})
		if err != nil {
			t.Fatal(err)
		}
		var full int // Peer i has a full disk while bit i is set.
		for n := range 1500 {
			if n%150 == 0 {
				full = rng.IntN(32)
			}
			steps := net.Enabled(nil)
			rare := rng.IntN(200) == 0
			s := steps[rng.IntN(len(steps))]
			for (!rare || s.Op != sim.Restart && s.Op != sim.Down) && rng.IntN(30) >= weights[s.Op] {
				s = steps[rng.IntN(len(steps))]
			}
			if s.Op == sim.Pass {
				s.Time = ttl / 12
			} else if s.Op == sim.Sync && full>>s.Peer&1 == 1 {
				s.Op = sim.Fail
			}
			e, err := net.Do(s)
			if err != nil {
				t.Fatalf("seed %d, step %d, %s: %v", seed, n, net.Format(s), err)
			}
			for _, o := range e.Outputs {
				told[o.Kind]++
			}
		}
	}
	for _, kind := range []algo.OutputKind{algo.Written, algo.Refused, algo.Shown, algo.Unsure} {
		if told[kind] == 0 {
			t.Errorf("no holder got an output of kind %d", kind)
		}
	}
}
