package service

import (
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// The holds of a session change far less often than their leases, and the holds of one bundle have
// the same lease. So KeepAlive numbers a long list, and from then on tells only the length of the
// lease for each group in it. Such an answer stands for the list with these lengths.

// minListing is the length of the shortest list that gets a number.
const minListing = 16

// listing is the latest list of a session that has a number.
type listing struct {
	number uint64
	groups map[entry]uint32
	count  int  // There are so many groups.
	uneven bool // In the latest answer, the leases of a group had different lengths.
}

// entry is what a lease says apart from its time.
type entry struct {
	lock, by, reason string
	token            uint64
}

func entryOf(l *conchv1.Lease) entry {
	return entry{l.GetLock(), l.GetAskedBy(), l.GetAskedReason(), l.GetToken()}
}

// awaitRound lets the node finish the renewal whose first lease has woken a KeepAlive. The answer then
// has all of them, and the next call need not return at once.
func (s *session) awaitRound() {
	s.all.awaitNode()
	select {
	case <-s.fresh:
	default:
	}
}

// abridge shortens an answer for a program that has the list with that number, or else gives its
// list a new number.
func (s *session) abridge(answer *conchv1.KeepAliveResponse, known uint64) {
	s.listingMu.Lock()
	defer s.listingMu.Unlock()
	g := &s.listing
	if len(answer.GetLeases()) < minListing {
		g.groups = nil
		return
	}
	// An answer may fall into the middle of a renewal. The next one follows at once, and shows
	// whether the group has really come apart.
	if renewal, uneven := g.renewal(answer.GetLeases()); renewal != nil && known == g.number && (!uneven || !g.uneven) {
		answer.Leases, answer.Renewal = nil, renewal
		if g.uneven = uneven; uneven {
			s.refresh()
		}
	} else {
		g.replace(answer.GetLeases())
	}
	answer.Listing = g.number
}

// renewal returns the shortest lease of each group, and whether any other is longer. It returns
// nil if the leases are not those of the listing, or do not count from one request, or if far fewer
// groups would do, as when holds have joined a bundle.
func (g *listing) renewal(leases []*conchv1.Lease) (r *conchv1.Renewal, uneven bool) {
	if len(leases) != len(g.groups) {
		return nil, false
	}
	r = &conchv1.Renewal{AskedNs: leases[0].GetAskedNs(), Lengths: make([]*durationpb.Duration, g.count)}
	for _, l := range leases {
		group, listed := g.groups[entryOf(l)]
		if !listed || l.GetAskedNs() != r.GetAskedNs() {
			return nil, false
		}
		shortest, length := r.GetLengths()[group], l.GetLength().AsDuration()
		uneven = uneven || shortest != nil && length != shortest.AsDuration()
		if shortest == nil || length < shortest.AsDuration() {
			r.Lengths[group] = l.GetLength()
		}
	}
	distinct := make(map[time.Duration]bool)
	for _, length := range r.GetLengths() {
		distinct[length.AsDuration()] = true
	}
	if g.count > 2*len(distinct)+2 {
		return nil, false
	}
	return r, uneven
}

// replace begins the next listing, and puts leases of the same length into one group.
func (g *listing) replace(leases []*conchv1.Lease) {
	*g = listing{number: g.number + 1, groups: make(map[entry]uint32, len(leases))}
	byLength := make(map[time.Duration]uint32)
	for _, l := range leases {
		group, exists := byLength[l.GetLength().AsDuration()]
		if !exists {
			group = uint32(g.count)
			byLength[l.GetLength().AsDuration()] = group
			g.count++
		}
		l.Group, g.groups[entryOf(l)] = group, group
	}
}
