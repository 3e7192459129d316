package voters

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
)

func TestOnlyTheLongestAbsentSparesRest(t *testing.T) {
	s := surveyOf("pinned a b c- d?")
	s.Peers["c"] = Peer{Absent: time.Hour}
	for i := range keptCalling + 2 {
		name := algo.PeerName(fmt.Sprintf("m%02d", i))
		s.Members, s.Peers[name] = append(s.Members, algo.Member{Name: name}), Peer{Absent: time.Duration(i) * time.Second}
	}
	if got := slices.Sorted(maps.Keys(s.resting())); !slices.Equal(got, []algo.PeerName{"m16", "m17"}) {
		t.Errorf("these rest: %v", got)
	}
}
