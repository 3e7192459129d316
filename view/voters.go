package view

import (
	"fmt"
	"time"
)

// Voters is the configuration of a cluster, and the state of its members, as one peer sees them.
type Voters struct {
	Peer    string        `json:"peer"`    // the peer that was asked
	Version uint64        `json:"version"` // 0 until the first change
	TTL     time.Duration `json:"ttl"`     // in nanoseconds
	Members []Member      `json:"members"` // sorted by name
	// Survives is how many more voters may fail before locks can no longer be acquired. It is
	// negative if the majority is missing already.
	Survives int `json:"survives"`
	// Undecided means that a step was proposed, and may still come into force. The next change
	// settles that.
	Undecided bool `json:"undecided,omitempty"`
	// Fixed says why the configuration cannot be changed, and what to do about it. It is empty if
	// the cluster is managed.
	Fixed string `json:"fixed,omitempty"`
	// WantVoters is the number of voters that the cluster keeps automatically. It is 0 unless
	// machines join the cluster by invitation.
	WantVoters int `json:"want_voters,omitempty"`
	// ReplaceAfter is how long a voter may be down before a spare gets its vote, in nanoseconds. It
	// is 0 if that never happens.
	ReplaceAfter time.Duration `json:"replace_after,omitempty"`
}

// Summary says in one line how many voters are up, and how many more may fail.
func (v *Voters) Summary() string {
	up, all := 0, 0
	for _, m := range v.Members {
		if m.Voter {
			all++
		}
		if m.Voter && m.State == MemberUp {
			up++
		}
	}
	return fmt.Sprintf("%d of %d voters are up, %s", up, all, tolerance(v.Survives))
}

// tolerance ends a sentence about the voters with the number of failures that they survive.
func tolerance(survives int) string {
	switch {
	case survives < 0:
		return "which is too few for this peer to acquire locks"
	case survives == 0:
		return "and the cluster survives no failure"
	case survives == 1:
		return "and the cluster survives 1 failure"
	}
	return fmt.Sprintf("and the cluster survives %d failures", survives)
}

// Member is a peer that the configuration names.
type Member struct {
	Name    string      `json:"name"`
	Addr    string      `json:"addr"` // where it answers or is looked for; empty if gossip has not found it yet
	Voter   bool        `json:"voter"`
	State   MemberState `json:"state"`
	Reason  string      `json:"reason,omitempty"` // why it is down, or does not vote
	Managed bool        `json:"managed"`          // It is connected, and runs with Config.Managed.
	Version uint64      `json:"version"`          // the one that it has adopted, if it is connected
	// ConfiguredAddr is the address in the cluster's configuration, if the member answers at another
	// one. New members are only told this one, until it is corrected.
	ConfiguredAddr string `json:"configured_addr,omitempty"`
	// NoVote means that the member gets no vote automatically.
	NoVote bool `json:"no_vote,omitempty"`
}

// MemberState says whether a member can do its part.
type MemberState string

// The states of a member.
const (
	MemberUp   MemberState = "up"
	MemberDown MemberState = "down"
	// MemberWiped is a voter that is connected, but has lost the directory to which its vote
	// belongs. It serves programs, and does not vote until it is replaced by itself.
	MemberWiped MemberState = "wiped"
	// MemberUnlinked is a member without a vote to which the peer that was asked, which has none
	// either, has no link now. A voter knows whether it is up.
	MemberUnlinked MemberState = "unlinked"
)

// Step is one part of a change. Each step makes a new version of the configuration.
type Step struct {
	Action   StepAction `json:"action"`
	Peer     string     `json:"peer,omitempty"` // the member that it is about
	Text     string     `json:"text"`           // what it does, for people
	State    StepState  `json:"state"`
	WaitsFor string     `json:"waits_for,omitempty"` // for people
	Version  uint64     `json:"version"`             // the one that it makes
}

// StepAction is what a step does.
type StepAction string

// The actions of steps.
const (
	StepJoin    StepAction = "join"    // A peer becomes a member without a vote.
	StepVote    StepAction = "vote"    // A member gets a vote.
	StepRemove  StepAction = "remove"  // A member loses its vote, or leaves.
	StepAddress StepAction = "address" // A member gets another address.
	StepTTL     StepAction = "ttl"     // The TTL changes.
	StepFinish  StepAction = "finish"  // An undecided step is completed or dropped.

	StepReplaceAfter StepAction = "replace-after" // The setting of that name changes.
	StepCount        StepAction = "count"         // The number of voters that the cluster keeps changes.
)

// StepState says how far a step has come.
type StepState string

// The states of a step.
const (
	StepPlanned StepState = "planned" // in a dry run
	StepWaiting StepState = "waiting"
	StepDone    StepState = "done"
)
