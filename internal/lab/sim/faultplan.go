package sim

import (
	"fmt"
	"math"
	"math/bits"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/conchlock/conch/algo"
)

// Faults is a set of kinds of faults that may happen in the first act of a timed
// run. The seed decides which of them do.
type Faults uint16

// The kinds of faults.
const (
	Delays   Faults = 1 << iota // messages on some links take many times longer
	Cuts                        // links, both ways, carry nothing for a while and lose nothing
	OneWay                      // the same one way; the sender notices, or does not
	Swizzles                    // all links of some peers are cut one by one and heal in another order
	Losses                      // a link breaks and loses what is on it; also where it was cut
	Crashes                     // a peer dies and comes back after a while
	Stops                       // a peer stops in good order and starts again; only of algorithms that keep promises
	Wipes                       // it comes back with an empty disk, and the old process may live on; only with Leases: the others need Lamport clocks that survive
	Pauses                      // a peer does nothing at all for a while
	Clocks                      // clocks run at different rates, within the bound that peers are told
	Leaves                      // some take a peer that has no vote for gone, wrongly; only where such peers come and go
	Stalls                      // one message holds up its link for up to three leases, and nobody notices
	Bridges                     // two groups do not reach each other, and one peer reaches both
	Joins                       // some peers have their first contacts when the others are at work

	NoFaults  Faults = 0
	AllFaults Faults = Joins<<1 - 1

	// standing are the kinds that belong to a whole run and are not drawn one by one.
	standing = Clocks | Stalls | Joins
)

var faultNames = [...]string{"delay", "cut", "one-way", "swizzle", "loss", "crash", "stop", "wipe", "pause", "clocks", "leave", "stall", "bridge", "join"}

// FaultNames lists the kinds in the order of Stats.Faults.
func FaultNames() []string { return faultNames[:] }

// ParseFaults reads "none", "all" or names separated by commas.
func ParseFaults(s string) (Faults, error) {
	switch s {
	case "none":
		return NoFaults, nil
	case "all":
		return AllFaults, nil
	}
	var f Faults
	for name := range strings.SplitSeq(s, ",") {
		i := slices.Index(faultNames[:], name)
		if i < 0 {
			return 0, fmt.Errorf("no fault is called %q; there are: %s", name, strings.Join(faultNames[:], ", "))
		}
		f |= 1 << i
	}
	return f, nil
}

func (f Faults) String() string {
	switch f {
	case NoFaults:
		return "none"
	case AllFaults:
		return "all"
	}
	var names []string
	for i, name := range faultNames {
		if f&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, ",")
}

// Kind is the place of a single fault in lists.
func (f Faults) Kind() int { return bits.TrailingZeros16(uint16(f)) }

// faultPlan says what goes wrong in a run, and how often.
type faultPlan struct {
	weight  [len(faultNames)]int
	gap     algo.Duration // between two faults, on average
	longest algo.Duration // that one lasts
	next    algo.Duration // when the next one is drawn
}

// drawFaults lets about half of the kinds happen, each rarely or often: a run
// in which everything fails all the time shows little.
func (t Timed) drawFaults(rng *rand.Rand) faultPlan {
	p := faultPlan{
		next:    math.MaxInt64,
		gap:     t.TTL * 16 >> rng.IntN(8),
		longest: t.TTL * 4 >> rng.IntN(6),
	}
	keeps := keeper(t.New, t.TTL)
	for i := range p.weight {
		kind := Faults(1) << i
		if kind == Leaves && (!t.Open || t.Peers == t.Voters) {
			continue
		}
		on := rng.IntN(2) == 0 || bits.OnesCount16(uint16(t.Faults)) == 1
		if weight := 1 << rng.IntN(4); on && t.Faults&kind&^Clocks != 0 && (t.Leases || kind != Wipes) && (keeps || kind != Stops) {
			p.weight[i] = weight
		}
	}
	return p
}

// has reports whether a kind of fault happens in the run.
func (p *faultPlan) has(kind Faults) bool { return p.weight[kind.Kind()] > 0 }

// drawn returns the weights of the kinds that are drawn one by one.
func (p *faultPlan) drawn() (weight [len(faultNames)]int) {
	for i, w := range p.weight {
		if standing>>i&1 == 0 {
			weight[i] = w
		}
	}
	return weight
}

func (p *faultPlan) total() int {
	total := 0
	for _, w := range p.drawn() {
		total += w
	}
	return total
}

// String says what goes wrong; nothing if nothing does.
func (p *faultPlan) String() string {
	var kinds []string
	for i, w := range p.weight {
		if w > 0 {
			kinds = append(kinds, fmt.Sprintf("%s %d", faultNames[i], w))
		}
	}
	if len(kinds) == 0 {
		return ""
	}
	return fmt.Sprintf("a fault every %v or so, for up to %v; weights: %s",
		time.Duration(p.gap), time.Duration(p.longest), strings.Join(kinds, ", "))
}
