package quota

import (
	"slices"
	"testing"
)

// Each client takes all that it can get, and leaves something for the next one.
func TestGreedyClients(t *testing.T) {
	limit, total := Limit{Max: 1024, Kept: 128}, 0
	var got []int
	for range 4 {
		own := 0
		for total < limit.Max && !limit.Exceeded(own, total) {
			own, total = own+1, total+1
		}
		got = append(got, own)
	}
	if want := []int{896, 64, 32, Few}; !slices.Equal(got, want) {
		t.Errorf("the clients get %v, want %v", got, want)
	}
}
