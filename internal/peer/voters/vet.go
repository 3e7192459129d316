package voters

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/view"
)

// This file checks an operator's plan as a whole, so that a change is not refused halfway.

// vet returns the steps that were planned from this survey, or the reason to refuse them.
func (s *Survey) vet(p *planner) ([]Step, error) {
	if len(p.steps) > 0 {
		p.err = cmp.Or(s.CheckOwnDisk(), p.err)
	}
	if p.err == nil && s.stores(s.Configuration) { // Without enough disks, a change may be the way out.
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

// checkLinks refuses a plan that strands a voter. A link may be missing only because a member has just
// started or got its vote, so the plan waits in those cases.
func (s *Survey) checkLinks(p *planner) {
	a, b := s.stranded(p)
	switch justStarted := min(s.Peers[a].Present, s.Peers[b].Present) < time.Duration(s.TTL); {
	case a == "":
	case justStarted || s.unsettled(Step{}) != "":
		p.steps[0].WaitsFor = cmp.Or(p.steps[0].WaitsFor, fmt.Sprintf("%s and %s to reach each other", a, b))
	default:
		p.refuse("%s and %s cannot reach each other, so this change would leave %[1]s without a majority. "+
			"Allow connections between them in both directions%[3]s. Then repeat this command", a, b, s.removalAdvice(a, b))
	}
}

// removalAdvice offers the first removal that would be allowed: of a voter that is missing or failing, or
// of another voter at an end of a broken link. It returns "" if there is none.
func (s *Survey) removalAdvice(ends ...algo.PeerName) string {
	useless := slices.DeleteFunc(s.Voters(), func(name algo.PeerName) bool { return slices.Contains(s.storing(), name) })
	ends = slices.DeleteFunc(ends, func(name algo.PeerName) bool { return name == s.Self || !slices.Contains(s.Voters(), name) })
	for _, name := range append(useless, ends...) {
		p, names := s.newPlanner(), []algo.PeerName{name}
		p.expel(names, Removal{Names: names}, true)
		if voter, _ := s.stranded(p); voter == "" && p.err == nil {
			return fmt.Sprintf(", or run conch remove %s first", name)
		}
	}
	return ""
}

// stranded returns a member that votes at the end of a plan and lacks a majority on the way, and a voter
// that this member cannot reach. Such a member loses its holds, and cannot copy the records. The names
// are empty if there is none.
func (s *Survey) stranded(p *planner) (voter, unreached algo.PeerName) {
	if slices.Equal(s.Voters(), p.Voters()) && len(s.failing(s.Configuration)) == 0 {
		return "", "" // No majority changes, and a new address may repair the link.
	}
	cluster := p.Survey
	cluster.Configuration = s.Configuration
	for _, step := range p.steps {
		spare := algo.PeerName(step.Peer)
		if other := s.lacks(spare, &cluster); other != "" && step.Action == view.StepVote {
			return spare, other // A spare needs a majority to get ready for its vote.
		}
		cluster.Configuration = step.Next
		for _, name := range cluster.storing() {
			if other := s.lacks(name, &cluster); other != "" && slices.Contains(p.Voters(), name) {
				return name, other
			}
		}
	}
	return "", ""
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
