package viewcodec

import (
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
	"github.com/conchlock/conch/view"
)

// EncodeHealth returns the health of a peer as the service sends it. Its Reason goes into the
// field unready of the Roll.
func EncodeHealth(h view.Health) *conchv1.Health {
	to := &conchv1.Health{Votes: h.Votes, Majority: h.Majority, Survives: int32(h.Survives), Warnings: h.Warnings, Local: h.Local}
	to.Sites, to.CriticalSites = uint32(h.Sites), h.CriticalSites
	for _, p := range h.Problems {
		to.Problems = append(to.Problems, &conchv1.Problem{Kind: string(p.Kind), Subject: p.Subject, Text: p.Text})
	}
	for _, kind := range h.Troubles {
		to.Troubles = append(to.Troubles, string(kind))
	}
	for _, v := range h.Voters {
		to.Voters = append(to.Voters, &conchv1.Voter{Name: v.Name, State: string(v.State), Votes: v.Votes, Reason: v.Reason, Failing: v.Failing, StateFile: string(v.StateFile)})
	}
	return to
}

// DecodeHealth returns the health that a peer has reported.
func DecodeHealth(r *conchv1.Roll) view.Health {
	h := r.GetHealth()
	to := view.Health{Ready: r.GetUnready() == "", Reason: r.GetUnready(), Votes: h.GetVotes(), Majority: h.GetMajority(), Survives: int(h.GetSurvives())}
	to.Warnings, to.Local = h.GetWarnings(), h.GetLocal()
	to.Sites, to.CriticalSites = int(h.GetSites()), h.GetCriticalSites()
	for _, p := range h.GetProblems() {
		to.Problems = append(to.Problems, view.Problem{Kind: view.ProblemKind(p.GetKind()), Subject: p.GetSubject(), Text: p.GetText()})
	}
	for _, kind := range h.GetTroubles() {
		to.Troubles = append(to.Troubles, view.Trouble(kind))
	}
	for _, v := range h.GetVoters() {
		to.Voters = append(to.Voters, view.Voter{
			Name: v.GetName(), State: view.MemberState(v.GetState()), Votes: v.GetVotes(), Reason: v.GetReason(), Failing: v.GetFailing(),
			StateFile: view.StateFile(v.GetStateFile()),
		})
	}
	return to
}
