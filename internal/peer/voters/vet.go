package voters

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/conchlock/conch/algo"
)

// This file checks an operator's plan as a whole, so that a change is not refused halfway.

// vet returns the steps that were planned from this survey, or the reason to refuse them.
func (s *Survey) vet(p *planner) ([]Step, error) {
	switch {
	case len(p.steps) == 0 || !s.stores(s.Configuration): // See needsFailing.
	case s.fails(s.Self):
		return nil, refuse("%s cannot write to its disk, so it cannot change the cluster. Repair the disk, or make the change on another member. "+
			"There, conch remove %[1]s takes this machine out", s.Self)
	case s.quorate(s.working()):
		s.checkLinks(p)
	}
	if p.err != nil {
		return nil, p.err
	}
	return p.steps, nil
}

// checkLinks refuses a plan with a step after which no voter reaches a majority. A link may be missing
// only because a member has just started or got its vote, so the plan waits in those cases.
func (s *Survey) checkLinks(p *planner) {
	for _, step := range p.steps {
		after := p.Survey
		after.Configuration = step.Next
		a, b := s.split(after.storing(), after.needed(step.Next))
		switch justStarted := min(s.Peers[a].Present, s.Peers[b].Present) < time.Duration(s.TTL); {
		case a == "":
		case justStarted || s.unsettled(Step{}) != "":
			p.steps[0].WaitsFor = cmp.Or(p.steps[0].WaitsFor, fmt.Sprintf("%s and %s to reach each other", a, b))
		default:
			p.refuse("%s and %s cannot reach each other, so this change would leave no majority. Allow connections between them in both directions, "+
				"or run conch remove %[2]s first. Then repeat this command", a, b)
		}
	}
}

// split returns the ends of a broken link if none of some future voters reaches as many of them as are
// needed. Otherwise the names are empty.
func (s *Survey) split(voters []algo.PeerName, needed int) (a, b algo.PeerName) {
	for _, name := range voters {
		missed := slices.DeleteFunc(slices.Clone(voters), func(other algo.PeerName) bool { return !s.cut(name, other) })
		if len(voters)-len(missed) >= needed {
			return "", ""
		}
		if a == "" && len(missed) > 0 {
			a, b = name, missed[0]
		}
	}
	return a, b
}

// cut reports whether two members that are up should have a link now, and are known to have none.
func (s *Survey) cut(a, b algo.PeerName) bool {
	if linked, known := s.Linked(a, b); linked || !known {
		return false
	}
	voters, up := s.Voters(), s.Peers[a].Up && s.Peers[b].Up
	return up && (slices.Contains(voters, a) || slices.Contains(voters, b))
}
