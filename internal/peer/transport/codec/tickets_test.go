package codec

import (
	"math"
	"strings"
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay"
	"github.com/conchlock/conch/internal/peer/node"
	"github.com/conchlock/conch/internal/peer/transport/wire"
)

// ticketSamples are relay's messages with the largest tickets.
func ticketSamples() []node.Packet {
	const most = algo.Token(algo.MaxTime)
	stamp := algo.Stamp{Time: algo.MaxTime, Peer: algo.PeerName(strings.Repeat("x", 63)), Incarnation: math.MaxUint64}
	t := algo.Ticket{Term: stamp, Number: most, Share: algo.Share{Take: algo.Many - 1, Of: algo.Many}, Key: math.MaxUint64, Move: math.MaxUint64}
	var packets []node.Packet
	for _, m := range []algo.Message{
		relay.Renew{Term: stamp, Number: most, Now: maxInstant, Ticket: &t},
		relay.Stay{Term: stamp, Number: most, Share: t.Share, Now: maxInstant, Ticket: &t},
		relay.Release{Term: stamp, Number: most, Ticket: &t},
		relay.Check{Ticket: t, Revoke: true, Forced: true, Again: true},
		relay.Check{Ticket: algo.Ticket{Term: stamp}},
		relay.Checked{Ticket: t, Verdict: algo.Revoked, Highest: most, Again: true},
	} {
		packets = append(packets, node.Packet{Number: math.MaxUint64, Time: algo.MaxTime, Lock: strings.Repeat("é", 100), Message: m, Upkeep: true})
	}
	return packets
}

func TestRefusesTickets(t *testing.T) {
	stamp := &wire.Stamp{Time: 4, Peer: "c", Incarnation: 1}
	for want, m := range map[string]*wire.RelayChecked{
		"ticket: it is missing":                {Verdict: 1},
		"ticket: term: it is missing":          {Verdict: 1, Ticket: &wire.RelayTicket{}},
		"ticket: number: 9007199254740992 is":  {Verdict: 1, Ticket: &wire.RelayTicket{Term: stamp, Number: 1 << 53}},
		"ticket: share: 3 of 3 parts leave no": {Verdict: 1, Ticket: &wire.RelayTicket{Term: stamp, Share: &wire.RelayShare{Take: 3, Of: 3}}},
		"0 is not a known verdict":             {Ticket: &wire.RelayTicket{Term: stamp}},
		"257 is not a known verdict":           {Verdict: 257, Ticket: &wire.RelayTicket{Term: stamp}},
	} {
		_, err := decode(t, &wire.Packet{Number: 1, Lock: "x", Message: &wire.Packet_RelayChecked{RelayChecked: m}})
		if err == nil || !strings.Contains(err.Error(), "relay's checked: "+want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
