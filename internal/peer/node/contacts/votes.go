package contacts

import (
	"time"

	"github.com/conchlock/conch/algo"
)

// This file keeps track of who casts votes, for the health of the cluster. No algorithm depends on it.

// Abstains implements node.Abstainer.
func (all Peers) Abstains() time.Duration {
	s := all.s
	s.env.Turn.Lock()
	defer s.env.Turn.Unlock()
	return s.Abstains(s.env.Clock())
}

// Abstains returns for how much longer this peer grants nothing.
func (s *State) Abstains(now algo.Instant) time.Duration {
	if s.env.Leaser == nil {
		return 0
	}
	return time.Duration(max(0, s.env.Leaser.Abstains().Sub(now)))
}

// Wake returns when it has to be called again, so that those who wait for Peers.Changed hear of the
// end of an abstention.
func (s *State) Wake(now algo.Instant) algo.Instant {
	if s.changed == nil {
		return algo.Never
	}
	return s.awaitVotes(now)
}

// awaitVotes wakes those who watch the peers if an abstention has ended, and returns when the next
// one does.
func (s *State) awaitVotes(now algo.Instant) algo.Instant {
	if now >= s.nextVote {
		s.nextVote = algo.Never
		for _, p := range s.peers {
			if p.abstains > now {
				s.nextVote = min(s.nextVote, p.abstains)
			}
		}
		s.Notify()
	}
	if s.abstained {
		return s.nextVote
	}

	// This peer's own abstention may end early, so every step looks.
	if left := s.Abstains(now); left > 0 {
		return min(s.nextVote, now.Add(algo.Duration(left)))
	}
	s.abstained = true
	s.Notify()
	return s.nextVote
}

// NoteVote takes over what the process has heard about the vote of a peer that is in the table.
func (s *State) NoteVote(name algo.PeerName) {
	if s.env.Leaser == nil {
		return
	}

	p, voteless := s.peers[name], s.env.Leaser.Voteless(name)
	if p.voteless != voteless {
		p.voteless = voteless
		s.Notify()
	}
}
