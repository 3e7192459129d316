package voters

import (
	"cmp"
	"slices"
	"time"

	"github.com/conchlock/conch/algo"
)

// This file keeps dead members from costing the others anything.

const (
	// keptCalling is how many spares that are down are still dialed every two seconds. By those calls,
	// conch init on a reinstalled machine notices that its cluster still runs.
	keptCalling = 16
	// restEvery is how often a voter decides anew which members it dials less often.
	restEvery = 10 * time.Second
)

// byAbsence lists the members for which a condition holds, beginning with the one that has been absent longest.
func (s *Survey) byAbsence(holds func(algo.Member) bool) []algo.Member {
	list := slices.DeleteFunc(slices.Clone(s.Members), func(m algo.Member) bool { return !holds(m) })
	slices.SortStableFunc(list, func(a, b algo.Member) int { return cmp.Compare(s.Peers[b.Name].Absent, s.Peers[a.Name].Absent) })
	return list
}

// DeadKeys lists the keys of the dead members, beginning with the one that has been absent longest.
// Unlike a name, a key still means the same machine in a later version.
func (s *Survey) DeadKeys() (keys []algo.Key) {
	for _, m := range s.byAbsence(func(m algo.Member) bool { return s.Dead(m.Name) }) {
		keys = append(keys, m.Key)
	}
	return keys
}

// resting returns the members that this peer dials less often. They need not be dead yet, because
// after each start of this peer they would all count as alive for replace-after.
func (s *Survey) resting() map[algo.PeerName]bool {
	down := s.byAbsence(func(m algo.Member) bool { return !m.Votes && !s.Peers[m.Name].Up && !s.Peers[m.Name].Unlinked })
	resting := make(map[algo.PeerName]bool)
	for _, m := range down[:max(0, len(down)-keptCalling)] {
		resting[m.Name] = true
	}
	return resting
}

// RestAbsent has spares that are down dialed less often, until the node ends. Rest is
// link.Transport.Rest. A spare that comes back dials the voters itself, which ends its rest at once.
func (c *Cluster) RestAbsent(rest func(name algo.PeerName, rests bool)) {
	for {
		select {
		case <-time.After(restEvery):
		case <-c.Node.Done():
			return
		}
		s := c.Survey()
		resting := s.resting()
		for _, m := range s.Members {
			rest(m.Name, resting[m.Name])
		}
	}
}
