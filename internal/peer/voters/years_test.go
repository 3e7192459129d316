package voters

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

const (
	day  = 24 * time.Hour
	year = 365 * day
)

// Machines reboot, fail, die and are replaced, links break, and sites are lost. The fleet checks each
// automatic step, and checkQuiet what the steps have led to.
func TestTenYears(t *testing.T) {
	longtest.Skip(t)
	fleets := []struct {
		sites string
		want  uint32
	}{{"abcaa", 3}, {"abcabcA", 5}, {"----", 3}, {"abc", 3}, {"abcaB", 3}, {"ab", 3}}
	for seed := range uint64(longtest.Rounds(0, 6, 12)) {
		c := fleets[seed%uint64(len(fleets))]
		t.Run(fmt.Sprintf("seed=%d,sites=%s", seed, c.sites), func(t *testing.T) {
			t.Parallel()
			f := newFleet(t, seed, c.sites, c.want)
			for f.now.Sub(noon()) < 10*year {
				f.maintain()
				f.run(f.between(day, 40*day))
				f.haveBadDay()
			}
			t.Log(f.counts)
			if len(c.sites) > 3 && (f.counts["rival proposals"] == 0 || f.counts["held back"] == 0 || f.counts["kills between steps"] == 0) {
				t.Error("the history was too easy")
			}
		})
	}
}

// between draws a duration whose logarithm is uniform.
func (f *fleet) between(least, most time.Duration) time.Duration {
	return time.Duration(float64(least) * math.Pow(float64(most)/float64(least), f.rng.Float64()))
}

func (f *fleet) pick() *machine { return f.machines[f.rng.IntN(len(f.machines))] }

// shutDown stops a machine in good order, and waits for that.
func (f *fleet) shutDown(m *machine) {
	for f.stop(m, nil); m.up; {
		f.run(time.Second)
	}
}

func (f *fleet) destroy(m *machine) {
	m.gone = true
	f.crash(m)
	f.machines = slices.DeleteFunc(f.machines, func(other *machine) bool { return other == m })
}

// maintain does planned work on a fleet that is whole.
func (f *fleet) maintain() {
	f.run(quietTime)
	f.checkQuiet()
	switch version := f.config.Version; f.rng.IntN(12) {
	case 0:
		f.renew()
	case 1, 2:
		f.switchOff()
	default:
		m := f.pick()
		f.shutDown(m)
		f.run(f.between(30*time.Second, 5*time.Minute))
		f.start(m)
		if f.run(quietTime); f.config.Version != version {
			f.fail("a reboot of %s has changed the votes", m.name)
		}
		f.counts["reboots"]++
	}
}

// killBetweenSteps kills a machine after every other automatic step, before the next one can follow.
// Half of the victims are the proposers. Calling stop ends that.
func (f *fleet) killBetweenSteps() (stop func()) {
	f.stepped = func(by *machine) {
		if victim := []*machine{by, f.pick(), nil, nil}[f.rng.IntN(4)]; victim != nil {
			f.after(f.between(time.Millisecond, fleetTTL), func() { f.crash(victim) })
			f.counts["kills between steps"]++
		}
	}
	return func() {
		f.stepped = nil
		f.run(fleetTTL)
	}
}

// switchOff shuts down one machine after the other. Afterwards, the fleet must be able to do without
// as many machines as before.
func (f *fleet) switchOff() {
	survives, stop := f.survey(f.machines[0], f.presences()).Health().Survives, f.killBetweenSteps()
	for _, i := range f.rng.Perm(len(f.machines)) {
		f.stop(f.machines[i], nil)
		f.run(f.between(100*time.Millisecond, time.Minute))
	}
	f.run(time.Hour)
	stop()
	voters := f.config.Voters()
	f.rng.Shuffle(len(voters), func(i, j int) { voters[i], voters[j] = voters[j], voters[i] })
	for _, m := range f.machines {
		if !slices.Contains(voters[:survives], m.name) {
			f.start(m)
		}
	}
	f.run(time.Minute)
	for _, m := range f.machines {
		if m.up && !f.majority(m, m.config, anyMachine) {
			f.fail("after a shutdown of all machines, %s has no majority without %s", m.name, voters[:survives])
		}
	}
	f.repair()
}

// renew lets new machines join, and then shuts down all the old ones.
func (f *fleet) renew() {
	old := slices.Clone(f.machines)
	for _, m := range old {
		f.create(m.site, m.noVote)
	}
	f.run(f.between(time.Minute, time.Hour))
	gap := f.between(time.Millisecond, 15*time.Minute)
	for _, i := range f.rng.Perm(len(old)) {
		f.shutDown(old[i])
		f.destroy(old[i])
		if f.run(gap); !f.majority(f.machines[len(f.machines)-1], f.config, anyMachine) {
			f.fail("the shutdown of %s has cost the majority", old[i].name)
		}
	}
	f.counts["renewals"]++
}

// haveBadDay lets up to five faults overlap, and then repairs all of them.
func (f *fleet) haveBadDay() {
	var dead []*machine
	stop := f.killBetweenSteps()
	for range 1 + f.rng.IntN(5) {
		switch m, other := f.pick(), f.pick(); f.rng.IntN(16) {
		case 0:
			if len(f.machines) > 1 {
				dead = append(dead, m)
				f.destroy(m)
				f.counts["deaths"]++
			}
		case 1:
			f.loseSite(m.site)
		case 2, 3, 4:
			f.crash(m)
		case 5:
			f.shutDown(m)
		case 6, 7:
			f.start(m)
		default:
			f.cut(m, other)
		}
		f.run(f.between(time.Second, 4*time.Hour))
		f.checkQuiet()
	}
	stop()
	for _, m := range dead {
		f.create(m.site, m.noVote)
	}
	left := slices.DeleteFunc(f.config.Voters(), func(name algo.PeerName) bool { return f.machine(name).gone })
	if 2*len(left) <= len(f.config.Voters()) || f.rng.IntN(25) == 0 { // The cluster begins anew, amid the faults.
		founder := f.machines[slices.IndexFunc(f.machines, func(m *machine) bool { return !m.noVote })]
		f.start(founder)
		f.found(founder)
		f.run(quietTime)
		f.counts["new beginnings"]++
	}
	f.repair()
}

func (f *fleet) cut(a, b *machine) {
	if a != b {
		f.cuts[[2]algo.PeerName{min(a.name, b.name), max(a.name, b.name)}] = true
		f.disturb()
		f.counts["broken links"]++
	}
}

// loseSite cuts a site off, or takes its power.
func (f *fleet) loseSite(site string) {
	power := f.rng.IntN(2) == 0
	for _, m := range f.machines {
		for _, other := range f.machines {
			if m.site == site && power {
				f.crash(m)
			} else if m.site == site && other.site != site {
				f.cut(m, other)
			}
		}
	}
	f.counts["lost sites"]++
}

func (f *fleet) repair() {
	clear(f.cuts)
	f.disturb()
	for _, m := range f.machines {
		f.start(m)
		f.run(f.between(time.Millisecond, time.Minute))
	}
	f.run(time.Minute) // for those that are yet to join
}

// checkQuiet checks a fleet in which the autopilots have had time for all their steps.
func (f *fleet) checkQuiet() {
	if f.now.Sub(f.disturbed) < quietTime {
		return
	}
	f.checkReplaced()
	if len(f.cuts) > 0 || slices.ContainsFunc(f.machines, func(m *machine) bool { return !f.majority(m, f.config, anyMachine) }) {
		return
	}
	willing, voters, sites := 0, 0, map[string]int{}
	for _, m := range f.machines {
		if !m.noVote {
			willing++
			sites[m.site] += 0
		}
		if m.votes() {
			voters++
			sites[m.site]++
		}
	}
	if want := min(willing, int(f.config.WantVoters)); voters != want {
		f.fail("%d machines vote, want %d", voters, want)
	}
	for site, votes := range sites {
		if len(sites) >= 3 && voters == int(f.config.WantVoters) && 2*votes >= voters {
			f.fail("the cluster does not survive the loss of the site %s", site)
		}
	}
}

// checkReplaced fails if a dead voter keeps its vote although a voter with a majority sees a spare that
// reaches all voters that are up. The only excuse is a member that this voter cannot ask about its
// links, and then it has to name a link that is broken.
func (f *fleet) checkReplaced() {
	var up []*machine
	for _, name := range f.config.Voters() {
		if m := f.machine(name); m.up {
			up = append(up, m)
		}
	}
	misses := func(m *machine, others []*machine) bool {
		return slices.ContainsFunc(others, func(other *machine) bool { return other.up && !f.reachable(m, other) })
	}
	spare := slices.ContainsFunc(f.machines, func(m *machine) bool {
		_, member := f.config.Member(m.name)
		return member && m.up && !m.noVote && !m.votes() && !misses(m, up)
	})
	for _, m := range up {
		// Only a voter that reaches a majority itself takes part in a change (rule V2).
		if !f.majority(m, f.config, func(v *machine) bool { return f.majority(v, f.config, anyMachine) }) {
			continue
		}
		s := f.survey(m, f.presences())
		chosen, held := s.choose()
		switch warnings := strings.Join(texts(s.warnings()), "; "); {
		case chosen.action != "":
			f.fail("%s still wants a step, because %s", m.name, chosen.reason)
		case held.action != "":
			f.counts["held back"]++
			if !strings.Contains(warnings, "held back") && f.machine(held.broken[1]).up {
				f.fail("%s does not say that it holds a step back: %s", m.name, warnings)
			}
		}
		if spare && len(up) < len(f.config.Voters()) && (!misses(m, f.machines) || held.action == "") {
			f.fail("%s has not replaced a dead voter", m.name)
		}
	}
}
