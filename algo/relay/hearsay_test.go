package relay_test

import (
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay"
)

// A guest ignores the clock reading of a passed-on request unless it has a link to that very
// incarnation. The token then goes to the voter, with a lease by the voter's clock.
func TestIgnoresClockOfOtherIncarnation(t *testing.T) {
	const waiterClock, voterClock = 700, 900
	for met, want := range map[algo.Incarnation]struct {
		to    algo.PeerName
		asked algo.Instant
	}{1: {"w", waiterClock}, 2: {"v", voterClock}} {
		p := relay.New(algo.Setup{Self: "g", Incarnation: 1, Others: []algo.PeerName{"v", "w"}, Voters: []algo.PeerName{"v"}, TTL: ttl, Linger: ttl / 4, Kept: true})
		var out []algo.Output
		for i, in := range []algo.Input{
			{Kind: algo.Contact, From: "v", Incarnation: 1},
			{Kind: algo.Contact, From: "w", Incarnation: met},
			{Kind: algo.Receive, Lock: "x", From: "v", Message: relay.Token{
				Term: algo.Stamp{Time: 1, Peer: "v", Incarnation: 1}, Number: 1, Ceiling: 100, Lease: relay.Lease{Asked: 1, Length: ttl},
			}},
			{Kind: algo.Receive, Lock: "x", From: "v", Message: relay.Next{
				Request: relay.Request{Stamp: algo.Stamp{Time: 2, Peer: "w", Incarnation: 1}, Now: waiterClock}, Now: voterClock,
			}},
		} {
			in.Time, in.Now = algo.Time(10+i), algo.Instant(10+i)
			out = p.Step(in, nil)
		}
		if len(out) != 1 {
			t.Fatalf("with incarnation %d: %+v", met, out)
		}
		if m, ok := out[0].Message.(relay.Token); !ok || out[0].To != want.to || m.Lease.Asked != want.asked {
			t.Errorf("with incarnation %d it sends %+v to %s, want the token for %+v", met, out[0].Message, out[0].To, want)
		}
	}
}
