package sim

import (
	"math/rand/v2"

	"github.com/conchlock/conch/algo"
)

// drawTurns draws how often clocks change their rates: in the midst of leases, or never.
// Nothing else that a seed decides depends on it.
func drawTurns(seed uint64, ttl algo.Duration) algo.Duration {
	rng := rand.New(rand.NewPCG(seed, 2))
	if rng.IntN(2) == 0 {
		return 0
	}
	return ttl / algo.Duration(1+rng.IntN(8))
}

// now reads a peer's clock.
func (n *Network) now(i int) algo.Instant { return max(n.reading(i, n.passed), n.peers[i].shown) }

// pass lets time pass. Rounding can set a slow clock back by some nanoseconds, so each
// peer keeps its last reading. Explorers share peers between states, and take long steps.
func (n *Network) pass(d algo.Duration) {
	if n.memo == nil && len(n.Rates) > 0 {
		for i, p := range n.peers {
			p.shown = n.now(i)
		}
	}
	n.passed += d
}

// reading is what a peer's clock reads when so much time has passed.
func (n *Network) reading(i int, d algo.Duration) algo.Instant {
	if i < len(n.peers) {
		d -= n.peers[i].behind
	}
	return n.counted(i, d)
}

// counted is what a peer's clock reads when it has run for so long.
func (n *Network) counted(i int, d algo.Duration) algo.Instant {
	ahead := d // for how much longer it has run at its rate than at the opposite one
	if n.Turns > 0 {
		if ahead = d % (2 * n.Turns); ahead > n.Turns {
			ahead = 2*n.Turns - ahead
		}
	}
	d += algo.Duration(int64(ahead) / 1000 * n.rate(i) / 1000)
	if i < len(n.Offset) {
		d += n.Offset[i]
	}
	return algo.Instant(d)
}

// rate is by how much a peer's clock runs faster, in parts per million, at first.
func (n *Network) rate(i int) int64 {
	if i < len(n.Rates) {
		return n.Rates[i]
	}
	return 0
}

// moment says when a peer's clock reads at, in real time; now if it has already.
func (n *Network) moment(i int, at algo.Instant) algo.Duration {
	rate := algo.Duration(n.rate(i))
	if n.Turns > 0 {
		rate = max(rate, -rate)
	}
	t := n.passed
	for left := at.Sub(n.now(i)); left > 0; left = at.Sub(n.reading(i, t)) {
		// Rates are small, so this falls just short, and a few more steps do.
		t += max(1, left-left/1_000_000*rate)
	}
	return t
}
