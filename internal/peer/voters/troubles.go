package voters

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/transport/link"
	"github.com/conchlock/conch/internal/text/age"
	"github.com/conchlock/conch/internal/text/words"
	"github.com/conchlock/conch/view"
)

// This file finds what is wrong with a cluster that still grants locks.

// mostNamed is how many links or clocks the warnings name.
const mostNamed = 3

// addTroubles completes the health of a peer that has a majority.
func (s *Survey) addTroubles(h *view.Health) {
	add := func(kind view.Trouble, warnings []view.Problem) {
		if len(warnings) > 0 {
			h.Troubles, h.Problems = append(h.Troubles, kind), append(h.Problems, warnings...)
		}
	}
	if s.PinsKeys() {
		if len(s.Voters()) < int(s.WantVoters) { // Survey.warnings says so, unless a spare is about to get the vote.
			h.Troubles = append(h.Troubles, view.TooFewVoters)
		}
		h.Sites, h.CriticalSites = s.siteTolerance()
		add(view.VotesInOneSite, s.siteWarnings(h))
		add(view.BrokenLink, s.linkWarnings())
	}
	add(view.ClocksDiffer, s.clockWarnings())
}

// siteTolerance returns in how many sites the voters are that can vote, and the sites without which
// none of them reaches a majority. It returns 0 if one of these voters names no site.
func (s *Survey) siteTolerance() (sites int, critical []string) {
	votes := make(map[string]int)
	for _, name := range s.working() {
		votes[s.Peers[name].Site]++
	}
	if votes[""] > 0 {
		return 0, nil
	}
	for _, site := range slices.Sorted(maps.Keys(votes)) {
		if !s.quorate(s.outside(site)) {
			critical = append(critical, site)
		}
	}
	return len(votes), critical
}

// outside lists the voters that work and can store, apart from those in a site.
func (s *Survey) outside(site string) []algo.PeerName {
	return slices.DeleteFunc(s.storing(), func(name algo.PeerName) bool { return s.Peers[name].Site == site })
}

// siteWarnings warns if the cluster could survive the loss of any site, but does not. That takes
// three sites. A voter that is down or cannot store has a warning of its own, and so has a broken link.
func (s *Survey) siteWarnings(h *view.Health) []view.Problem {
	sites := make(map[string]bool)
	var unnamed []string
	for _, m := range s.Members {
		switch p := s.Peers[m.Name]; {
		case !p.Announced || m.NoVote && !m.Votes:
		case p.Site != "":
			sites[p.Site] = true
		case m.Votes:
			unnamed = append(unnamed, string(m.Name))
		}
	}
	crowded := slices.IndexFunc(h.CriticalSites, func(site string) bool { return len(s.outside(site)) < s.needed(s.Configuration) })
	switch {
	case len(sites) > 0 && len(unnamed) > 0:
		return []view.Problem{problem(view.ProblemSite, "", "cannot tell whether the cluster survives the loss of a site: the setting site is missing at %s", words.List(unnamed))}
	case len(sites) < 3 || crowded < 0 || len(s.storing()) < len(s.Voters()):
		return nil
	}
	return []view.Problem{problem(view.ProblemSite, "", "too many voters are in the site %s, so locks stop if that site fails; conch voters says how votes move", h.CriticalSites[crowded])}
}

// linkWarnings names the members that run but cannot reach each other. Two members without a vote
// need no link.
func (s *Survey) linkWarnings() (list []view.Problem) {
	running, broken := s.running(), 0
	for _, voter := range s.deciders(s.Configuration) {
		for _, m := range s.Members {
			if !running[voter.Name] || !running[m.Name] || m.Votes && m.Name < voter.Name {
				continue
			}
			if linked, known := s.Linked(voter.Name, m.Name); linked || !known {
				continue
			}
			if broken++; broken <= mostNamed {
				list = append(list, linkProblem(voter.Name, m.Name, "%s and %s are running, but cannot reach each other: allow connections between %s and %s in both directions",
					voter.Name, m.Name, voter.Addr, m.Addr))
			}
		}
	}
	if broken > mostNamed {
		list = append(list, problem(view.ProblemBrokenLink, "", "%d pairs of members cannot reach each other in all", broken))
	}
	return list
}

// clockWarnings names the members whose wall clocks are far from that of this peer.
func (s *Survey) clockWarnings() []view.Problem {
	var far []string
	for _, m := range s.Members {
		switch ahead := s.Peers[m.Name].ClockAhead; {
		case ahead > link.ClockTolerance:
			far = append(far, fmt.Sprintf("%s is %s ahead", m.Name, age.Format(ahead)))
		case ahead < -link.ClockTolerance:
			far = append(far, fmt.Sprintf("%s is %s behind", m.Name, age.Format(-ahead)))
		}
	}
	if len(far) == 0 {
		return nil
	}
	if len(far) > mostNamed {
		far = append(far[:mostNamed], fmt.Sprintf("and %d more differ", len(far)-mostNamed))
	}
	return []view.Problem{problem(view.ProblemClocks, "", "the clocks differ, so jobs may run at the wrong time: compared with %s, %s. Synchronize them, for example with NTP",
		s.Self, strings.Join(far, ", "))}
}

// Spare reports whether the cluster may give a member a vote by itself.
func (s *Survey) Spare(name algo.PeerName) bool {
	m, listed := s.Member(name)
	return listed && s.PinsKeys() && !m.Votes && !m.NoVote
}
