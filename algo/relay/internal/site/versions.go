package site

import (
	"slices"

	"github.com/conchlock/conch/algo"
)

// Configure takes the voters, the members and the TTL of a version. The promises that this peer
// has made before last for at most bound.
func (s *Site) Configure(c *algo.Configuration, bound algo.Duration) {
	s.Config, s.Peers[s.Me].Version = c, c.Version
	s.TTL, s.before, s.Lapses = c.TTL, max(c.Before, bound), algo.Never
	s.Voters, s.Votes = nil, c.HasVote(s.Self, s.ID)
	s.Peers[s.Me].Voteless = !s.Votes
	for _, m := range c.Members {
		i := s.Index(m.Name)
		if i < 0 && (m.Votes || !s.Open) {
			i = s.join(m.Name)
		}
		if m.Votes {
			s.Voters = append(s.Voters, i)
		}
	}
	slices.Sort(s.Voters)
}

// CountAdopters begins the wait for the leases of earlier versions, once a majority has left these
// behind: each such lease rests on one of its voters (rule V2).
func (s *Site) CountAdopters() {
	if s.Lapses == algo.Never && s.Voters.Majority(func(v int) bool { return s.Agrees(v) && !s.Peers[v].Voteless }) {
		s.Lapses = s.Now.Add(s.before + s.Slack(s.before))
	}
}

// Version returns the version that this peer is in.
func (s *Site) Version() uint64 { return s.Peers[s.Me].Version }

// Floor returns a number that is at least all that earlier versions have lent (rule V3).
func (s *Site) Floor() algo.Token {
	if s.Config == nil {
		return 0
	}
	return s.Config.Floor
}

// Agrees reports whether a peer has said that it is in this peer's version.
func (s *Site) Agrees(i int) bool { return s.Peers[i].Version == s.Version() }

// Belongs reports whether a peer keeps its place in the present version.
func (s *Site) Belongs(i int) bool {
	if s.Open {
		return s.Voters.Contains(i) || s.Peers[i].Incarnation != 0
	}
	_, member := s.Config.Member(s.Names[i])
	return member
}

// MayVote reports whether a voter is within reach, and still has the state directory that its vote
// belongs to (rule V13).
func (s *Site) MayVote(v int) bool { return s.Reaches(v) && !s.Peers[v].Voteless }

// Informed reports whether a condition holds for so many voters that one of them is in every
// majority that has confirmed something. From version 1 on, that majority may be of another
// version, and only a majority of this one is sure to meet it (rule V11).
func (s *Site) Informed(is func(voter int) bool) bool {
	if s.Config != nil {
		return s.Voters.Majority(is)
	}
	return s.Voters.InEveryMajority(is)
}

// Changing reports whether a lease of an earlier version may still be running.
func (s *Site) Changing() bool { return s.Now < s.Lapses }

// Longest returns the TTL of the longest lease that may be running. After the TTL has fallen, that
// is the earlier one for a while (rule V9).
func (s *Site) Longest() algo.Duration {
	if s.Changing() {
		return max(s.TTL, s.before)
	}
	return s.TTL
}

// Retry returns after how long a question to the voters is repeated. A lease from before the TTL
// has risen needs its answer as soon as it did then (rule V6).
func (s *Site) Retry() algo.Duration {
	if s.Changing() {
		return min(s.TTL, s.Config.Before) / 6
	}
	return s.TTL / 6
}
