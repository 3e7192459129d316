package state

import (
	"slices"
	"testing"

	"github.com/conchlock/conch/algo"
)

// c has accepted version 2. That is undecided unless a knows that it is in force, and its floor and its
// TTL count either way.
func TestPlanCountsAnAcceptedVersion(t *testing.T) {
	members := []algo.Member{{Name: "a", Votes: true}, {Name: "b", Votes: true}, {Name: "c", Votes: true}}
	for known, undecided := range map[uint64]uint64{1: 2, 2: 0} {
		left := []Contents{{Name: "a"}, {Name: "c"}}
		left[0].Record.Configuration = algo.Configuration{Version: known, Members: members, TTL: 1e9}
		left[1].Record.Configuration = algo.Configuration{Version: 1, Members: members, TTL: 1e9}
		left[1].Record.Value = &algo.Configuration{Version: 2, Members: members[:2], TTL: 5e9, Floor: 70}
		p := plan(left, 0)
		if p.Undecided != undecided || p.Floor != 70 || p.Bound < 5e9 || !slices.Equal(p.Lost, []algo.PeerName{"b"}) {
			t.Errorf("a knows version %d: %+v", known, p)
		}
	}
}
