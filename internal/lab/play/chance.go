package play

import (
	"math/rand/v2"
	"slices"
)

// byNetwork says that a step happens at some point without anybody's choice.
func (o Op) byNetwork() bool {
	return o == Deliver || o == Meet || o == Notice || o == Recover || o == Wake
}

// listed says that a step is in the list of what can happen next. Links can always be cut
// and mended, and are left out.
func (o Op) listed() bool { return o != Cut && o != Mend && o != Part && o != Unpart }

// able lists the steps of some kinds that are possible now.
func (w *world) able(which func(Op) bool) []Step {
	var steps []Step
	add := func(s Step) {
		if w.possible(s) {
			steps = append(steps, s)
		}
	}
	for _, op := range []Op{Request, Share, Cancel, Release, Write, Wake, Pause, Resume, Kill, Start, Deliver, Meet, Notice, Recover, Delay, Pass} {
		switch n := ops[op].peers; {
		case !which(op):
		case n == 0:
			add(Step{Op: op})
		case n == 1:
			for i := range w.peers {
				add(Step{Op: op, Peer: i})
			}
		default:
			for i := range w.peers {
				for j := range w.peers {
					if i != j {
						add(Step{Op: op, Peer: i, Other: j})
					}
				}
			}
		}
	}
	return steps
}

// Weights of steps that happen by themselves. Messages are faster than programs, and all
// that is faster than time.
const (
	networkWeight = 12
	releaseWeight = 3
	requestWeight = 2
	passWeight    = 2
)

// next draws what happens next by itself, by the seed; false if nothing does. If programs
// is false, they do nothing.
func (w *world) next(at int, programs bool) (Step, bool) {
	var (
		steps []Step
		upTo  []int // the sum of the weights up to a step
		total int
	)
	add := func(s Step, weight int) {
		total += weight
		steps, upTo = append(steps, s), append(upTo, total)
	}
	var late []Step
	for _, s := range w.able(Op.byNetwork) {
		if s.Op == Deliver && w.link(s.Peer, s.Other).late {
			late = append(late, s)
			continue
		}
		add(s, networkWeight)
	}

	// With leases, time can always pass, so late messages must arrive before it does.
	_, timeMatters := w.net.NextWake(w.runs)
	networkRests := total == 0 && len(late) == 0
	if timeMatters && networkRests && w.leases && w.broken == nil {
		add(Step{Op: Pass}, passWeight)
	}
	if programs {
		w.addPrograms(add)
	}
	if total == 0 {
		for _, s := range late {
			add(s, networkWeight)
		}
	}
	if total == 0 {
		return Step{}, false
	}
	draw := rand.New(rand.NewPCG(w.Seed, uint64(at))).IntN(total)
	return steps[slices.IndexFunc(upTo, func(sum int) bool { return draw < sum })], true
}

// addPrograms adds what programs may do now: those inside leave, and of the others
// about half want to get in at a time.
func (w *world) addPrograms(add func(Step, int)) {
	waiting := 0
	for i := range w.peers {
		if w.net.Wants(i, 0) {
			waiting++
		}
	}
	for _, s := range w.able(func(o Op) bool { return o == Request || o == Release }) {
		switch {
		case s.Op == Release:
			add(s, releaseWeight)
		case waiting <= w.Peers/2:
			add(s, requestWeight)
		}
	}
}
