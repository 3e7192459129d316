package view

import "github.com/conchlock/conch/internal/words"

// Health says whether a peer is ready, and how many more failures its cluster survives, as that
// peer sees it. It is about locks: trouble with notes and job records is in Store.
//
// A peer knows that another voter abstains after a crash if it has seen that voter restart. One that
// has only just started itself may count such a vote up to one TTL early.
type Health struct {
	// Ready means that locks can be acquired at this peer and, if it is a voter, that it votes.
	Ready  bool   `json:"ready"`
	Reason string `json:"reason,omitempty"` // why it is not ready, in one line
	Votes  bool   `json:"votes"`            // This peer casts votes now.
	// Majority means that enough voters can vote for this peer to acquire locks. The classic
	// algorithms need all peers.
	Majority bool `json:"majority"`
	// Survives is how many more voters may fail before the majority is lost. It is negative if
	// this peer has no majority now.
	Survives int `json:"survives"`
	// Voters has all voters, sorted by name. It is empty if the peer runs an earlier release, and
	// then only Ready and Reason are known.
	Voters []Voter `json:"voters"`
	// Warnings says which automatic changes of the voters are coming, and which ones lack a spare.
	// Each is a sentence without a full stop.
	Warnings []string `json:"warnings,omitempty"`
	// Local means that the cluster is from conch init --local, so that its locks exclude only the
	// programs of one machine.
	Local bool `json:"local,omitempty"`
}

// Voter says whether a voter can vote.
type Voter struct {
	Name   string      `json:"name"`
	State  MemberState `json:"state"`
	Votes  bool        `json:"votes"`            // It is up, and is not known to abstain.
	Reason string      `json:"reason,omitempty"` // why it does not vote, and what to do about it
}

// Summary says in one line how many voters can vote, and how many more may fail. The Summary
// of a conch.Status also says whether the cluster is encrypted.
func (h Health) Summary() string {
	if len(h.Voters) == 0 {
		return "this peer runs an earlier release, which does not report how many voters can vote"
	}
	if h.Local {
		return "a local cluster, whose locks exclude only this machine's programs"
	}
	voting := 0
	for _, v := range h.Voters {
		if v.Votes {
			voting++
		}
	}
	return words.Cluster(len(h.Voters), voting, h.Survives, "")
}

// String says in one line whether the peer is ready, followed by the Summary or the Reason.
func (h Health) String() string {
	if !h.Ready {
		return "not ready: " + h.Reason
	}
	return "ready: " + h.Summary()
}
