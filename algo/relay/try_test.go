package relay_test

import (
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay"
)

// A voter's next incarnation may have another clock, so its TRY gets no token any more.
func TestIgnoresTryOfEarlierIncarnation(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		a := newAlone("a", "b", "c")
		a.receive("b", relay.Try{Stamp: first(5, "c"), Now: 1})
		if restarts {
			a.step(algo.Input{Kind: algo.Contact, From: "b", Incarnation: 2})
		}
		sent := a.receive("c", relay.Token{Term: first(1, "c"), Number: 1, Ceiling: 100, Lease: relay.Lease{Asked: a.now, Length: ttl}})
		if has(sent, "token") == restarts {
			t.Errorf("b restarts: %t, and a sends %v", restarts, sent)
		}
	}
}
