package codec

import (
	"strings"
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay"
	"github.com/conchlock/conch/internal/peer/node"
	"github.com/conchlock/conch/internal/peer/transport/wire"
)

// memoSamples are relay's messages with what they can say about memos.
func memoSamples() []node.Packet {
	const most = algo.Token(algo.MaxTime)
	stamp := algo.Stamp{Time: algo.MaxTime, Peer: algo.PeerName(strings.Repeat("x", 63)), Incarnation: 1<<64 - 1}
	lease := relay.Lease{Asked: maxInstant, Length: maxLength}
	lock := strings.Repeat("é", 100)
	large := algo.Memo{Number: most, Text: strings.Repeat("\xff", algo.MaxMemo)}
	var packets []node.Packet
	for _, m := range []algo.Message{
		relay.Vote{Term: stamp, Ballot: uint64(most), Offer: most, Ceiling: most, Lease: lease, Memo: &relay.Recall{Kind: relay.Newest, Memo: large}},
		relay.Vote{Term: stamp, Memo: &relay.Recall{Kind: relay.Unknown}},
		relay.Renew{Term: stamp, Number: most, Now: maxInstant, Memo: &relay.Recall{Kind: relay.Newest, Memo: large}},
		relay.Renewed{Term: stamp, Ceiling: most, Lease: lease, Eldest: stamp, Now: maxInstant, Memo: &relay.Recall{Kind: relay.Newest, Memo: large}},
		relay.Renewed{Term: stamp, Memo: &relay.Recall{Kind: relay.Kept, Memo: algo.Memo{Number: 7}}},
		relay.Renewed{Term: stamp, Memo: &relay.Recall{Kind: relay.Full}},
		relay.Renew{Term: stamp, Memo: &relay.Recall{Kind: relay.Found, Memo: large}},
		relay.Token{Term: stamp, Number: most, Ceiling: most, Lease: lease, Memo: &relay.Recall{Kind: relay.Confirmed, Memo: large}},
	} {
		packets = append(packets, node.Packet{Number: 1<<64 - 1, Time: algo.MaxTime, Lock: lock, Message: m, Upkeep: true})
	}
	for _, m := range []algo.Message{
		relay.Adopted{Version: 1<<64 - 1, Votes: true}, relay.Fetch{}, relay.Fetch{After: lock},
		relay.Memos{Blank: true}, relay.Memos{Blank: true, Damaged: true}, relay.Probe{Round: 1<<64 - 1}, relay.Probe{Round: 1, Echo: true},
		relay.Memos{List: []algo.LockMemo{{Lock: "x", Memo: algo.Memo{Number: 3}}, {Lock: lock, Memo: large}}, More: true},
	} {
		packets = append(packets, node.Packet{Number: 1<<64 - 1, Time: algo.MaxTime, Message: m, Upkeep: true})
	}
	return packets
}

// A memo that cannot be one is refused.
func TestRefusesMemos(t *testing.T) {
	stamp, lease := &wire.Stamp{Time: 4, Peer: "c", Incarnation: 1}, &wire.Lease{}
	vote := func(r *wire.RelayRecall) *wire.Packet {
		return &wire.Packet{Lock: "x", Message: &wire.Packet_RelayVote{RelayVote: &wire.RelayVote{Term: stamp, Lease: lease, Memo: r}}}
	}
	memos := func(list ...*wire.RelayMemo) *wire.Packet {
		return &wire.Packet{Message: &wire.Packet_RelayMemos{RelayMemos: &wire.RelayMemos{Memos: list}}}
	}
	long := make([]byte, algo.MaxMemo+1)
	for want, p := range map[string]*wire.Packet{
		"relay's vote: memo: 0 is not a known kind":             vote(&wire.RelayRecall{}),
		"relay's vote: memo: 7 is not a known kind":             vote(&wire.RelayRecall{Kind: 7}),
		"relay's vote: memo: it has 32769 bytes":                vote(&wire.RelayRecall{Kind: 2, Text: long}),
		"relay's vote: memo: number: 9007199254740992 is over":  vote(&wire.RelayRecall{Kind: 2, Number: 1 << 53}),
		"relay's memos: memo: it has 32769 bytes":               memos(&wire.RelayMemo{Lock: "x", Text: long}),
		"relay's memos: memo: number: 9007199254740992 is over": memos(&wire.RelayMemo{Lock: "x", Number: 1 << 53}),
		"relay's memos: memo: lock: it is missing":              memos(&wire.RelayMemo{}),
		"relay's memos: memos: the list is not sorted":          memos(&wire.RelayMemo{Lock: "y"}, &wire.RelayMemo{Lock: "x"}),
		"relay's fetch: ": {Message: &wire.Packet_RelayFetch{RelayFetch: &wire.RelayFetch{After: "\n"}}},
	} {
		p.Number = 1
		_, err := decode(t, p)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
