package sim

import (
	"math/rand/v2"

	"github.com/conchlock/conch/algo"
)

// Swarm returns a short run for which the seed has drawn the cluster, the load, and a
// subset of the features and faults that t allows. This is swarm testing: one fault often
// prevents the state in which another does harm, so runs that each leave out much find
// more than runs that have everything.
func (t Timed) Swarm() Timed {
	rng := rand.New(rand.NewPCG(t.Seed, 4))
	t.Peers = []int{1, 2, 3, 3, 3, 4, 4, 5, 5, 5, 5, 6, 7}[rng.IntN(13)]
	t.Voters, t.Locks = 0, 1+rng.IntN(8)/7
	if rng.IntN(3) == 0 {
		t.Voters = 1 + rng.IntN(t.Peers)
	}
	t.Open = t.Open && t.Voters > 0 && rng.IntN(2) == 0
	t.Memos = t.Memos && rng.IntN(3) == 0
	t.Shares = t.Shares && rng.IntN(3) == 0
	if t.Seed%3 == 0 {
		t.TTL = minTTL // tokens come closest to the wall clock
	}

	// Slow messages make races likely, and a lease cheap to simulate.
	t.Delay.Most = t.TTL / 10 >> rng.IntN(4)
	t.Delay.Least = t.Delay.Most / algo.Duration(1+rng.IntN(8))
	t.Load = drawLoad(rng, t.TTL, t.Delay)
	if rng.IntN(3) == 0 {
		t.Load.Idle = 30
	}

	// A run spends its steps on progress after the faults, on faults under steady load, or
	// on faults while callers race for a lock that has been idle.
	switch rng.IntN(4) {
	case 0:
		t.Length = t.Delay.Most * algo.Duration(rng.IntN(100))
	case 1:
		t.unloaded, t.Length = true, 300*t.Delay.Most
	default:
		t.unloaded, t.Length = true, 16*t.TTL
		t.Load.Hot, t.Load.Think, t.Load.Period = 0, Span{}, t.TTL*algo.Duration(2+rng.IntN(3))
		t.Load.Cancels, t.Load.Patience = 25*rng.IntN(3), Span{0, 3 * t.Delay.Most}
		t.Load.Work = Span{t.TTL / 16, t.TTL / 2} // so that a lease is passed on and renewed
		if rng.IntN(3) > 0 {
			t.Faults &= Stalls
		}
	}
	t.uneven = rng.IntN(3) > 0
	return t
}

// Racing returns a short run of contested elections, in which single messages stall. Callers ask
// together, and some give up at once, so a candidate may win after it has given a vote back. The
// others then pass the token on and renew it, while a message of the election is still on its way.
func (t Timed) Racing() Timed {
	t.Peers, t.Voters = 4+int(t.Seed%2), 3
	t.Open, t.Memos, t.Shares, t.Faults = false, false, false, t.Faults&Stalls
	t.Delay = Span{t.TTL / 160, t.TTL / 20}
	t.Load = Load{Period: 3 * t.TTL, Work: Span{t.TTL / 4, t.TTL / 2}, Cancels: 35, Patience: Span{0, 3 * t.Delay.Most}}
	t.Length, t.unloaded, t.uneven = 12*t.TTL, true, true
	return t
}
