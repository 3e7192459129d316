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

// bundleSamples are relay's messages about bundles, with the largest members.
func bundleSamples() (packets []node.Packet) {
	const most = uint64(algo.MaxTime)
	stamp := algo.Stamp{Time: algo.MaxTime, Peer: algo.PeerName(strings.Repeat("x", 63)), Incarnation: math.MaxUint64}
	t := algo.Ticket{Term: stamp, Number: algo.Token(most), Share: algo.Share{Take: algo.Many - 1, Of: algo.Many}, Key: math.MaxUint64, Move: math.MaxUint64}
	var joined []relay.Member
	var left []uint64
	for i := range uint64(20) {
		routine := relay.Routine{Term: stamp, Number: t.Number, Share: t.Share, Ticket: t}
		joined, left = append(joined, relay.Member{Serial: most - 19 + i, Lock: strings.Repeat("é", 100), Routine: routine}), append(left, most-99+i)
	}
	for _, m := range []algo.Message{
		relay.RenewAll{Bundle: most, Version: most, Base: most - 50, Left: left, Joined: joined, Now: maxInstant},
		relay.RenewAll{Version: 1, Joined: []relay.Member{{Serial: 1, Lock: "x", Routine: relay.Routine{Term: stamp}}}},
		relay.RenewAll{Version: 7, Base: 7},
		relay.RenewedAll{Bundle: most, Version: most, Lease: relay.Lease{Asked: maxInstant, Length: maxLength}, Except: left, Now: maxInstant},
		relay.RenewedAll{},
	} {
		packets = append(packets, node.Packet{Number: math.MaxUint64, Time: algo.MaxTime, Message: m, Upkeep: true})
	}
	return packets
}

func TestRefusesBundles(t *testing.T) {
	members := func(serials ...uint64) (list []*wire.RelayMember) {
		for _, s := range serials {
			list = append(list, &wire.RelayMember{Serial: s, Lock: "x", Term: &wire.Stamp{Time: 4, Peer: "c", Incarnation: 1}})
		}
		return list
	}
	for want, m := range map[string]*wire.RelayRenewAll{
		"left: the list is not sorted":   {Left: []uint64{2, 1}},
		"joined: the list is not sorted": {Version: 2, Joined: members(2, 2)},
		"joined: lock: it is missing":    {Joined: []*wire.RelayMember{{}}},
		"joined: more than 2048":         {Joined: members(make([]uint64, relay.MaxMembers+1)...)},
	} {
		_, err := decode(t, &wire.Packet{Number: 1, Message: &wire.Packet_RelayRenewAll{RelayRenewAll: m}})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
