package story

import (
	"slices"
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/lab/sim"
)

// The readers a and b are inside together, c writes when both have left, and d reads only after c.
// Then three of four get one of three parts each, and one waits until there is room. In the end a
// has the whole lock, and lets b in beside it.
func TestStoryOfShares(t *testing.T) {
	reader, third := algo.Share{Take: 1, Of: algo.Many}, algo.Share{Take: 1, Of: 3}
	ask := func(peer uint8, share algo.Share) sim.Step {
		return sim.Step{Op: sim.Request, Peer: peer, Share: share}
	}
	leave := func(peer uint8) sim.Step { return sim.Step{Op: sim.Release, Peer: peer} }
	s := simulation{algorithm: "relay", seed: 1, peers: 4, orders: []sim.Step{
		ask(0, reader), ask(1, reader), ask(2, algo.Share{}), ask(3, reader),
		leave(0), leave(1), leave(2), leave(3),
		ask(3, third), ask(2, third), ask(1, third), ask(0, third),
		leave(2), leave(3), leave(1), leave(0),
		ask(0, algo.Share{}), ask(1, reader),
		{Op: sim.Downgrade, Peer: 0, Share: reader}, leave(1), leave(0),
	}}
	golden(t, "shares.txt", all(t, collected(t, s.play(t), "")))
}

// Two readers that are admitted together enter in either order. Only the later one enters beside the other.
func TestStoryOfAdmitted(t *testing.T) {
	reader := algo.Share{Take: 1, Of: algo.Many}
	later := make(map[algo.Token]bool)
	for _, asks := range [][2]uint8{{1, 2}, {2, 1}} {
		s := simulation{algorithm: "relay", seed: 1, peers: 3, orders: []sim.Step{
			{Op: sim.Request}, {Op: sim.Request, Peer: asks[0], Share: reader}, {Op: sim.Request, Peer: asks[1], Share: reader},
			{Op: sim.Release}, {Op: sim.Release, Peer: 1}, {Op: sim.Release, Peer: 2},
		}}
		stories := collected(t, s.play(t), "")
		first, second := stories.entries[1], stories.entries[2]
		if second.At.Before(first.At) {
			first, second = second, first
		}
		later[second.Token] = true
		for enter, want := range map[*node][]algo.Token{first: nil, second: {first.Token}} {
			story, err := stories.Tell(1 + slices.Index(stories.entries, enter))
			if err != nil || !slices.Equal(story.Beside, want) {
				t.Fatalf("peers %v: error %v, or it is not beside %v: %+v", asks, err, want, story)
			}
		}
	}
	if len(later) != 2 {
		t.Errorf("the later reader always has the token %v", later)
	}
}
