package relay_test

import (
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay"
)

// With one of three voters gone, a sharer needs both others to let it stay (rule 54).
func TestKeepsSharer(t *testing.T) {
	term := first(1, "b")
	inside := []relay.Sharer{{Number: 1, Peer: "c", Incarnation: 1, Share: reader(), Left: ttl / 2}}
	t.Run("a free voter hears of it", func(t *testing.T) {
		a := newAlone("a", "b", "c")
		a.receive("b", relay.Release{Term: term, Number: 2, Inside: inside})
		a.receive("c", relay.Request{Stamp: first(5, "c")})
		if sent := a.receive("c", relay.Stay{Term: term, Number: 1, Share: reader()}); !has(sent, "stayed") {
			t.Errorf("it answers STAY with %v", sent)
		}
	})
	t.Run("a winner renews at once", func(t *testing.T) {
		a := newAlone("a", "b", "c")
		a.step(algo.Input{Kind: algo.Down, From: "b"})
		request := a.step(algo.Input{Kind: algo.Acquire, Lock: "lock"})[0].(relay.Request)
		vote := relay.Vote{Term: request.Stamp, Ballot: 1, Offer: 3, Ceiling: 100, Lease: relay.Lease{Asked: a.now, Length: ttl}, Inside: inside}
		if sent := a.receive("c", vote); !has(sent, "renew") {
			t.Errorf("it sends %v", sent)
		}
	})
}
