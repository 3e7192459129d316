package voters

import (
	"cmp"
	"slices"
	"time"

	"github.com/conchlock/conch/algo"
)

// This file keeps dead members from costing the others anything.

const (
	// keptCalling is how many dead members are still dialed every two seconds. By those calls, conch
	// init on a reinstalled machine notices that its cluster still runs.
	keptCalling = 16
	// restEvery is how often a peer decides anew which members it dials less often.
	restEvery = 10 * time.Second
)

// dead lists the dead members, beginning with the one that has been absent longest.
func (s *Survey) dead() []algo.Member {
	dead := slices.DeleteFunc(slices.Clone(s.Members), func(m algo.Member) bool { return !s.Dead(m.Name) })
	slices.SortStableFunc(dead, func(a, b algo.Member) int { return cmp.Compare(s.Peers[b.Name].Absent, s.Peers[a.Name].Absent) })
	return dead
}

// DeadKeys lists the keys of the dead members, beginning with the one that has been absent longest.
// Unlike a name, a key still means the same machine in a later version.
func (s *Survey) DeadKeys() (keys []algo.Key) {
	for _, m := range s.dead() {
		keys = append(keys, m.Key)
	}
	return keys
}

// RestDead has dead members dialed less often, until the node ends. Rest is link.Transport.Rest. A
// member that comes back dials the voters itself, so it does not have to wait for them.
func (c *Cluster) RestDead(rest func(name algo.PeerName, rests bool)) {
	for {
		select {
		case <-time.After(restEvery):
		case <-c.Node.Done():
			return
		}
		s, rests := c.Survey(), make(map[algo.PeerName]bool)
		dead := s.dead()
		for _, m := range dead[:max(0, len(dead)-keptCalling)] {
			rests[m.Name] = !m.Votes
		}
		for _, m := range s.Members {
			rest(m.Name, rests[m.Name])
		}
	}
}
