package session

import "time"

// The holds of a session change far less often than their leases, and the holds of one bundle have
// the same lease. So KeepAlive numbers a long list, and from then on tells only the length of the
// lease for each group in it. Such an answer stands for the list with these lengths.

// minListing is the length of the shortest list that gets a number.
const minListing = 16

// listing is the latest list of a session that has a number.
type listing struct {
	number uint64
	groups map[Holding]uint32
	count  int  // There are so many groups.
	uneven bool // In the latest answer, the leases of a group had different lengths.
}

// Renewal gives new lengths to the leases of a listing.
type Renewal struct {
	// Asked is as in Lease.
	Asked int64
	// Lengths has a length for each Lease.Group.
	Lengths []time.Duration
}

// awaitRound lets the node finish the renewal whose first lease has woken a KeepAlive. The answer then
// has all of them, and the next call need not return at once.
func (s *Session) awaitRound() {
	s.table.awaitNode()
	select {
	case <-s.fresh:
	default:
	}
}

// abridge shortens an answer for a client that has the list with that number, or else gives its
// list a new number.
func (s *Session) abridge(answer *Report, known uint64) {
	s.listingMu.Lock()
	defer s.listingMu.Unlock()
	g := &s.listing
	if len(answer.Leases) < minListing {
		g.groups = nil
		return
	}
	// An answer may fall into the middle of a renewal. The next one follows at once, and shows
	// whether the group has really come apart.
	if renewal, uneven := g.renewal(answer.Leases); renewal != nil && known == g.number && (!uneven || !g.uneven) {
		answer.Leases, answer.Renewal = nil, renewal
		if g.uneven = uneven; uneven {
			s.refresh()
		}
	} else {
		g.replace(answer.Leases)
	}
	answer.Listing = g.number
}

// renewal returns the shortest lease of each group, and whether any other is longer. It returns
// nil if the leases are not those of the listing, or do not count from one request, or if far fewer
// groups would do, as when holds have joined a bundle.
func (g *listing) renewal(leases []Lease) (r *Renewal, uneven bool) {
	if len(leases) != len(g.groups) {
		return nil, false
	}
	r = &Renewal{Asked: leases[0].Asked, Lengths: make([]time.Duration, g.count)}
	seen := make([]bool, g.count)
	for _, l := range leases {
		group, listed := g.groups[l.Holding]
		if !listed || l.Asked != r.Asked {
			return nil, false
		}
		uneven = uneven || seen[group] && l.Length != r.Lengths[group]
		if !seen[group] || l.Length < r.Lengths[group] {
			r.Lengths[group], seen[group] = l.Length, true
		}
	}
	distinct := make(map[time.Duration]bool)
	for _, length := range r.Lengths {
		distinct[length] = true
	}
	if g.count > 2*len(distinct)+2 {
		return nil, false
	}
	return r, uneven
}

// replace begins the next listing, and puts leases of the same length into one group.
func (g *listing) replace(leases []Lease) {
	*g = listing{number: g.number + 1, groups: make(map[Holding]uint32, len(leases))}
	byLength := make(map[time.Duration]uint32)
	for i, l := range leases {
		group, exists := byLength[l.Length]
		if !exists {
			group = uint32(g.count)
			byLength[l.Length] = group
			g.count++
		}
		leases[i].Group, g.groups[l.Holding] = group, group
	}
}
