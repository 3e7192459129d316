package codec

import (
	"strings"
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay"
	"github.com/conchlock/conch/internal/peer/node"
	"github.com/conchlock/conch/internal/peer/transport/wire"
)

// shareSamples are relay's messages with what they can say about shared locks.
func shareSamples() []node.Packet {
	const most = algo.Token(algo.MaxTime)
	stamp := algo.Stamp{Time: algo.MaxTime, Peer: algo.PeerName(strings.Repeat("x", 63)), Incarnation: 1<<64 - 1}
	lease := relay.Lease{Asked: maxInstant, Length: maxLength}
	share := algo.Share{Take: algo.Many - 1, Of: algo.Many}
	inside := []relay.Sharer{{Number: 1}, {Number: most, Peer: stamp.Peer, Incarnation: stamp.Incarnation, Share: share, Left: maxLength}}
	var packets []node.Packet
	for _, m := range []algo.Message{
		relay.Vote{Term: stamp, Ballot: uint64(most), Offer: most, Ceiling: most, Lease: lease, Inside: inside},
		relay.Renew{Term: stamp, Number: most, Now: maxInstant, Gone: []algo.Token{1, most}},
		relay.Renewed{Term: stamp, Ceiling: most, Lease: lease, Eldest: stamp, Now: maxInstant, Inside: inside},
		relay.Token{Term: stamp, Number: most, Ceiling: most, Lease: lease, Inside: inside},
		relay.Request{Stamp: stamp, Now: maxInstant, Share: share},
		relay.Stay{Term: stamp, Number: most, Share: share, Now: maxInstant},
		relay.Stayed{Number: most, Lease: lease},
		relay.Wait{Number: most, Incarnation: stamp.Incarnation},
		relay.Wait{Number: most, Incarnation: stamp.Incarnation, Share: algo.Share{Take: 3, Of: 3}},
		relay.Left{Number: most}, relay.Drop{Number: most},
		relay.Stays{Number: most, Share: share},
		relay.Call{Peer: stamp.Peer, Wait: relay.Wait{Number: most, Incarnation: stamp.Incarnation, Share: share}},
		relay.Next{Request: relay.Request{Stamp: stamp, Now: maxInstant, Share: share}, Now: maxInstant},
		relay.Took{Term: stamp, Number: most, Served: relay.Served{stamp}}, relay.Behind{Stamp: stamp},
		relay.Stays{Number: most, Share: share, Roll: algo.MaxTime}, relay.Wait{Number: most, Roll: algo.MaxTime},
		relay.Try{Stamp: stamp, Now: maxInstant, Share: share, Again: true}, relay.Try{Stamp: stamp},
		relay.Release{Term: stamp, Number: most, Inside: inside, Unreached: []relay.Life{{Peer: stamp.Peer, Incarnation: stamp.Incarnation}}},
		relay.Request{Stamp: stamp, Now: maxInstant, Share: share, Callers: algo.MaxSharers},
		relay.Admit{Stamp: stamp, Term: stamp, Number: most, Callers: algo.MaxSharers, Lowest: most, Lease: lease},
		relay.Taken{Stamp: stamp, Holder: stamp.Peer},
	} {
		packets = append(packets, node.Packet{Number: 1<<64 - 1, Time: algo.MaxTime, Lock: strings.Repeat("é", 100), Message: m, Upkeep: true})
	}
	return append(packets, node.Packet{Number: 1, Time: algo.MaxTime, Message: relay.Farewell{Doubt: most, From: most, LetGo: []relay.Fingerprint{0, relay.Fingerprint(most)}}})
}

// A holder that cannot be one is refused.
func TestRefusesSharers(t *testing.T) {
	stamp, lease := &wire.Stamp{Time: 4, Peer: "c", Incarnation: 1}, &wire.Lease{}
	vote := func(list ...*wire.RelaySharer) *wire.Packet {
		return &wire.Packet{Lock: "x", Message: &wire.Packet_RelayVote{RelayVote: &wire.RelayVote{Term: stamp, Lease: lease, Inside: list}}}
	}
	one := &wire.RelayShare{Take: 1, Of: 3}
	for want, p := range map[string]*wire.Packet{
		"relay's vote: inside: share: 0 of 0 parts are no share": vote(&wire.RelaySharer{Number: 1, Peer: "a", Share: &wire.RelayShare{}}),
		"relay's vote: inside: share: 3 of 3 parts leave no":     vote(&wire.RelaySharer{Number: 1, Peer: "a", Share: &wire.RelayShare{Take: 3, Of: 3}}),
		"relay's vote: inside: share: it is missing":             vote(&wire.RelaySharer{Number: 1, Peer: "a"}),
		"relay's vote: inside: number: 9007199254740992 is over": vote(&wire.RelaySharer{Number: 1 << 53}),
		"relay's vote: inside: -1 ns is not a valid lease":       vote(&wire.RelaySharer{Number: 1, Peer: "a", Share: one, LeftNs: -1}),
		"relay's vote: inside: the list is not sorted":           vote(&wire.RelaySharer{Number: 2}, &wire.RelaySharer{Number: 1}),
		"relay's vote: inside: more than 8192":                   vote(make([]*wire.RelaySharer, maxSharers+1)...),
		"relay's stay: share: 4 of 3 parts are no share":         {Lock: "x", Message: &wire.Packet_RelayStay{RelayStay: &wire.RelayStay{Term: stamp, Share: &wire.RelayShare{Take: 4, Of: 3}}}},
		"relay's admit: 0 callers cannot be admitted":            {Lock: "x", Message: &wire.Packet_RelayAdmit{RelayAdmit: &wire.RelayAdmit{Stamp: stamp, Term: stamp, Lease: lease}}},
		"relay's left is about a lock":                           {Message: &wire.Packet_RelayLeft{RelayLeft: &wire.RelayLeft{}}},
	} {
		p.Number = 1
		_, err := decode(t, p)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
