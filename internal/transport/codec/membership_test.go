package codec

import (
	"strings"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
	"github.com/conchlock/conch/internal/node"
)

func membershipSamples() (packets []node.Packet) {
	const most = uint64(algo.MaxTime)
	name := algo.PeerName(strings.Repeat("x", 63))
	ballot := algo.Stamp{Time: algo.MaxTime, Peer: name, Incarnation: 1<<64 - 1}
	largest := algo.Member{Name: name, Addr: strings.Repeat("y", membership.MaxAddr), Votes: true, ID: membership.Nobody - 1}
	c := algo.Configuration{
		Version: most, Members: []algo.Member{{Name: "a"}, largest, largest, largest},
		TTL: membership.MaxTTL, Before: membership.MaxTTL, Floor: algo.Token(most), Cluster: 1<<64 - 1, Recovered: true,
	}
	for _, m := range []membership.Message{
		membership.Report{},
		membership.Report{Configuration: c, ID: membership.Nobody, Managed: true, Settled: true, Undecided: true},
		membership.Prepare{Version: most, Ballot: ballot},
		membership.Promise{Version: 1, Ballot: ballot},
		membership.Promise{Version: most, Ballot: ballot, Highest: algo.Token(most), Accepted: ballot, Value: &c},
		membership.Accept{Ballot: ballot, Value: c},
		membership.Accepted{Version: most, Ballot: ballot},
		membership.Reject{Version: most, Ballot: ballot},
	} {
		packets = append(packets, node.Packet{Number: 1<<64 - 1, Time: algo.MaxTime, Message: m, Upkeep: true})
	}
	return packets
}
