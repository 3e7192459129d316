package link

import (
	"slices"
	"time"

	"github.com/conchlock/conch/algo"
)

// Identity is what makes a cluster this cluster. Peers that do not agree on all of it
// refuse each other.
type Identity struct {
	Cluster   string // its name
	Algorithm string
	// Open lets peers without a vote come and go, by Add and Remove. In a
	// closed cluster these do nothing.
	Open bool
	// Members are sorted by name: all peers or, if Open, those with a vote.
	Members []Member
	// TTL is how long a lease lasts. Heartbeats come every TTL/8, and a
	// connection on which three of them are missing is given up.
	TTL time.Duration
	// Drift bounds by how much the rates of two peers' clocks differ, in parts
	// per million.
	Drift int64
	// Configuration is zero in version 0. Later it decides Members and TTL, and peers in different
	// versions accept each other; see versions.go.
	Configuration algo.Configuration
	// Follows means that the peer can adopt later versions. It need not be equal in version 0.
	Follows bool
}

// Member is a peer as far as it belongs to the cluster's identity.
type Member struct {
	Name  algo.PeerName
	Votes int // in quorums
}

// Equals are members with a vote each.
func Equals(names ...algo.PeerName) []Member {
	members := make([]Member, len(names))
	for i, name := range slices.Sorted(slices.Values(names)) {
		members[i] = Member{name, 1}
	}
	return members
}

// IsMember says that a peer is one of the members.
func (i *Identity) IsMember(name algo.PeerName) bool {
	return slices.ContainsFunc(i.Members, func(m Member) bool { return m.Name == name })
}

// Votes returns how many votes a peer has.
func (i *Identity) Votes(name algo.PeerName) int {
	for _, m := range i.Members {
		if m.Name == name {
			return m.Votes
		}
	}
	return 0
}

// Voters returns the names of the members that have a vote.
func (i *Identity) Voters() []algo.PeerName {
	var voters []algo.PeerName
	for _, m := range i.Members {
		if m.Votes > 0 {
			voters = append(voters, m.Name)
		}
	}
	return voters
}
