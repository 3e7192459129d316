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
	if len(p.steps) > 0 {
		p.err = cmp.Or(s.CheckOwnDisk(), p.err)
	}
	if s.stores(s.Configuration) && s.quorate(s.working()) { // Otherwise a change may be the way out.
		s.checkLinks(p)
	}
	if p.err != nil {
		return nil, p.err
	}
	return p.steps, nil
}

// CheckOwnDisk refuses a change at a peer that cannot store the result, if a majority of the voters can.
func (s *Survey) CheckOwnDisk() error {
	if !s.avoids(s.Self) {
		return nil
	}
	return refuse("%s cannot write to its disk, so it cannot change the cluster. Repair the disk, or make the change on another member. "+
		"There, conch remove %[1]s takes this machine out", s.Self)
}

// checkLinks refuses a plan with a step after which a voter lacks a majority. A link may be missing
// only because a member has just started or got its vote, so the plan waits in those cases.
func (s *Survey) checkLinks(p *planner) {
	for _, step := range p.steps {
		after := p.Survey
		after.Configuration = step.Next
		a, b := s.stranded(&after)
		switch justStarted := min(s.Peers[a].Present, s.Peers[b].Present) < time.Duration(s.TTL); {
		case a == "":
		case justStarted || s.unsettled(Step{}) != "":
			p.steps[0].WaitsFor = cmp.Or(p.steps[0].WaitsFor, fmt.Sprintf("%s and %s to reach each other", a, b))
		default:
			p.refuse("%s and %s cannot reach each other, so this change would leave %[1]s without a majority. Allow connections between them in both directions, "+
				"or run conch remove %[1]s first. Then repeat this command", a, b)
		}
	}
}

// stranded returns a voter that has no majority after a step, and one that it cannot reach. Such a voter
// loses its holds, and cannot copy the records. The names are empty if there is none. A voter that has no
// majority now is left out, provided that another one keeps a majority.
func (s *Survey) stranded(after *Survey) (voter, unreached algo.PeerName) {
	quorate := false
	for _, name := range after.storing() {
		switch other := s.lacks(name, after); {
		case other == "":
			quorate = true
		case s.lacks(name, s) == "" || !slices.Contains(s.Voters(), name):
			return name, other
		default:
			voter, unreached = name, other
		}
	}
	if quorate {
		return "", ""
	}
	return voter, unreached
}

// lacks returns a voter that a member cannot reach, if the present links give that member no majority
// of the voters that store in a cluster. Otherwise it returns "".
func (s *Survey) lacks(name algo.PeerName, cluster *Survey) algo.PeerName {
	missed := slices.DeleteFunc(cluster.storing(), func(voter algo.PeerName) bool { return !s.cut(name, voter) })
	if len(missed) == 0 || len(cluster.storing())-len(missed) >= cluster.needed(cluster.Configuration) {
		return ""
	}
	return missed[0]
}

// cut reports whether two members that are up should have a link now, and are known to have none.
func (s *Survey) cut(a, b algo.PeerName) bool {
	if linked, known := s.Linked(a, b); linked || !known {
		return false
	}
	voters, up := s.Voters(), s.Peers[a].Up && s.Peers[b].Up
	return up && (slices.Contains(voters, a) || slices.Contains(voters, b))
}
