package voters

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/view"
)

// olderPilot follows the rules of the last release that speaks version 6 of the protocol, apart from
// those for lost disks. It gives votes in pairs, and takes one back if their number stays even.
type olderPilot struct {
	even time.Time // since when the number of voters is even
	down map[algo.PeerName]time.Time
}

func (o *olderPilot) look(f *fleet, m *machine, s *Survey) {
	if !s.votes() || s.changeable() != nil {
		*o = olderPilot{}
		return
	}
	n, want, spares := len(s.Voters()), int(s.WantVoters), s.spares()
	lasted := func(since time.Time) bool {
		f.wakeAt(since.Add(DefaultReplaceAfter))
		return f.now.Sub(since) >= DefaultReplaceAfter
	}
	if o.even = cmp.Or(o.even, f.now); n%2 == 1 {
		o.even = time.Time{}
	}
	var dead algo.PeerName
	down := map[algo.PeerName]time.Time{}
	for _, name := range s.votersThatAre(view.MemberDown) {
		if down[name] = cmp.Or(o.down[name], f.now); lasted(down[name]) {
			dead = name
		}
	}
	o.down = down
	var next move
	switch even, healthy := n%2 == 0, len(down) == 0; {
	case n < want && (even && len(spares) > 0 || healthy && len(spares) >= 2):
		next = move{action: view.StepVote, member: spares[0]}
	case dead != "" && (even || len(spares) > 0):
		next = move{action: view.StepRemove, member: dead}
	case even && healthy && lasted(o.even):
		next = move{action: view.StepRemove, member: s.Voters()[n-1]}
	}
	if next.action != "" && !m.proposing && s.unsettled(Step{}) == "" {
		f.propose(m, next.step(s), "the older rules want it")
	}
}

// In each order in which a fleet can be upgraded and rolled back, the votes come to rest after each
// machine, and a dead voter is replaced whichever releases are left.
func TestMixedReleases(t *testing.T) {
	for seed := range uint64(40) {
		sites := []string{"aa", "abc", "aabc", "aaabc"}[seed%4]
		t.Run(fmt.Sprintf("seed=%d,sites=%s", seed, sites), func(t *testing.T) {
			f := newFleet(t, seed, sites, 3)
			for _, m := range f.machines {
				m.older = new(olderPilot)
			}
			f.run(3 * quietTime)
			for _, older := range []bool{false, true} {
				for _, i := range f.rng.Perm(len(sites)) {
					m := f.machines[i]
					if f.shutDown(m); older {
						m.older = new(olderPilot)
					} else {
						m.older = nil
					}
					f.start(m)
					f.run(3 * quietTime)
					f.checkOutage()
				}
				if !older {
					f.checkQuiet()
				}
			}
		})
	}
}

// checkOutage lets a voter fail for an hour, if there is a spare to take its vote.
func (f *fleet) checkOutage() {
	if len(f.machines) <= 3 {
		return
	}
	m := f.machine(f.config.Voters()[f.rng.IntN(3)])
	f.crash(m)
	if f.run(time.Hour); len(f.config.Voters()) != 3 || slices.Contains(f.config.Voters(), m.name) {
		f.fail("%s was not replaced", m.name)
	}
	f.start(m)
	f.run(3 * quietTime)
}
