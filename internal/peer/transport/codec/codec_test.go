package codec

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/epoch"
	"github.com/conchlock/conch/algo/lamport"
	"github.com/conchlock/conch/algo/naimitrehel"
	"github.com/conchlock/conch/algo/raymond"
	"github.com/conchlock/conch/algo/relay"
	"github.com/conchlock/conch/algo/ricartagrawala"
	"github.com/conchlock/conch/algo/ring"
	"github.com/conchlock/conch/algo/suzukikasami"
	"github.com/conchlock/conch/internal/peer/node"
	"github.com/conchlock/conch/internal/peer/transport/link"
	"github.com/conchlock/conch/internal/peer/transport/wire"
)

func samples() []node.Packet {
	name := algo.PeerName(strings.Repeat("x", 63))
	stamp := algo.Stamp{Time: algo.MaxTime, Peer: name, Incarnation: 1<<64 - 1}
	lock := strings.Repeat("é", 100)
	life := epoch.Life{Incarnation: 1<<64 - 1, Losses: 1<<64 - 1}
	lease := relay.Lease{Asked: maxInstant, Length: maxLength}
	const most = uint64(algo.MaxTime)
	served := relay.Served{{Time: 3, Peer: "b", Incarnation: 1}, stamp}
	return append(slices.Concat(classicSamples(), maekawaSamples(), memoSamples(), shareSamples(), ticketSamples(), bundleSamples(), membershipSamples()), append([]node.Packet{
		{Number: 1<<64 - 1, Time: algo.MaxTime, Lock: lock, Message: ricartagrawala.Request{Stamp: stamp}},
		{Number: 1, Lock: "x", Message: ricartagrawala.Reply{Stamp: algo.Stamp{Time: 4, Peer: "c", Incarnation: 1}}},
		{Number: 2, Lock: lock, Message: ring.Want{}},
		{Number: 3, Lock: lock, Message: ring.Token{}},
		{Number: 4, Message: epoch.Join{}},
		{Number: 5, Time: algo.MaxTime, Message: epoch.Join{Epoch: epoch.Epoch{{Peer: "a", Life: life}, {Peer: name, Life: life}}, Held: []string{lock, "ü"}}},
		{Number: 6, Lock: lock, Message: epoch.Left{}},
		{Number: 1<<64 - 1, Time: algo.MaxTime, Lock: lock, Message: raymond.Request{}},
		{Number: 1<<64 - 1, Time: algo.MaxTime, Lock: lock, Message: raymond.Privilege{}},
		{Number: 1<<64 - 1, Time: algo.MaxTime, Lock: lock, Message: naimitrehel.Request{Peer: name}},
		{Number: 11, Lock: "x", Message: naimitrehel.Request{Peer: "c"}},
		{Number: 1<<64 - 1, Time: algo.MaxTime, Lock: lock, Message: naimitrehel.Token{}},
	}, []node.Packet{
		{Number: 1<<64 - 1, Time: algo.MaxTime, Lock: lock, Message: relay.Request{Stamp: stamp, Now: maxInstant}, Upkeep: true},
		{Number: 1<<64 - 1, Time: algo.MaxTime, Lock: lock, Message: relay.Cancel{Stamp: stamp}, Upkeep: true},
		{Number: 1<<64 - 1, Time: algo.MaxTime, Lock: lock, Message: relay.Vote{Term: stamp, Ballot: most, Offer: algo.Token(most), Ceiling: algo.Token(most), Lease: lease}, Upkeep: true},
		{Number: 1<<64 - 1, Time: algo.MaxTime, Lock: lock, Message: relay.Inquire{Term: stamp, Ballot: most}, Upkeep: true},
		{Number: 1<<64 - 1, Time: algo.MaxTime, Lock: lock, Message: relay.Yield{Term: stamp, Ballot: most}, Upkeep: true},
		{Number: 1<<64 - 1, Time: algo.MaxTime, Lock: lock, Message: relay.Renew{Term: stamp, Number: algo.Token(most), Now: maxInstant}, Upkeep: true},
		{Number: 1<<64 - 1, Time: algo.MaxTime, Lock: lock, Message: relay.Renewed{Term: stamp, Ceiling: algo.Token(most), Lease: lease, Eldest: stamp, Now: maxInstant}, Upkeep: true},
		{Number: 7, Lock: "x", Message: relay.Renewed{Term: stamp}},
		{Number: 1<<64 - 1, Time: algo.MaxTime, Lock: lock, Message: relay.Release{Term: stamp, Number: algo.Token(most), Served: served}, Upkeep: true},
		{Number: 8, Lock: "x", Message: relay.Release{Term: stamp}},
		{Number: 1<<64 - 1, Time: algo.MaxTime, Lock: lock, Message: relay.Token{Term: stamp, Number: algo.Token(most), Ceiling: algo.Token(most), Lease: lease, Served: served}, Upkeep: true},
		{Number: 9, Lock: "x", Message: relay.Token{Term: stamp}},
		{Number: 10, Lock: "x", Message: relay.Token{Term: stamp, Next: relay.Request{Stamp: stamp, Now: 7, Share: algo.Share{Take: 1, Of: 3}}}},
		{Number: 10, Message: relay.Newborn{To: []relay.Life{{Peer: "a", Incarnation: 1<<64 - 1}, {Peer: "b", Incarnation: 2}}}, Upkeep: true},
	}...)...)
}

// classicSamples are those of the algorithms in classics.go.
func classicSamples() []node.Packet {
	const most = uint64(algo.MaxTime)
	lock := strings.Repeat("é", 100)
	name := algo.PeerName(strings.Repeat("x", 63))
	var large suzukikasami.Token
	for i := range 31 {
		p := algo.PeerName(fmt.Sprintf("%063d", i))
		large.Served = append(large.Served, suzukikasami.Served{Peer: p, Number: most})
		large.Queue = append(large.Queue, p)
	}
	var packets []node.Packet
	for _, m := range []algo.Message{
		lamport.Request{Stamp: algo.Stamp{Time: algo.MaxTime, Peer: name, Incarnation: 1<<64 - 1}},
		lamport.Ack{}, lamport.Ack{Time: algo.MaxTime},
		lamport.Release{}, lamport.Release{Time: algo.MaxTime},
		suzukikasami.Request{}, suzukikasami.Request{Number: most},
		suzukikasami.Token{}, large,
		suzukikasami.Token{Queue: []algo.PeerName{"c", "a", "b"}}, // in order of arrival
	} {
		packets = append(packets, node.Packet{Number: 1<<64 - 1, Time: algo.MaxTime, Lock: lock, Message: m})
	}
	return packets
}

func TestRefusesClassics(t *testing.T) {
	const over = uint64(algo.MaxTime) + 1
	many := make([]string, maxPeers+1)
	served := make([]*wire.SuzukiKasamiServed, maxPeers+1)
	for i := range many {
		many[i] = fmt.Sprintf("p%04d", i)
		served[i] = &wire.SuzukiKasamiServed{Peer: many[i], Number: 1}
	}
	queue := func(names ...string) *wire.Packet {
		return &wire.Packet{Message: &wire.Packet_SuzukiKasamiToken{SuzukiKasamiToken: &wire.SuzukiKasamiToken{Queue: names}}}
	}
	ln := func(served ...*wire.SuzukiKasamiServed) *wire.Packet {
		return &wire.Packet{Message: &wire.Packet_SuzukiKasamiToken{SuzukiKasamiToken: &wire.SuzukiKasamiToken{Served: served}}}
	}
	for want, p := range map[string]*wire.Packet{
		"lamport's request: stamp: it is missing":                              {Message: &wire.Packet_LamportRequest{}},
		"lamport's ack: time: 9007199254740992 is over":                        {Message: &wire.Packet_LamportAck{LamportAck: &wire.LamportAck{Time: over}}},
		"lamport's release: time: 9007199254740992 is over":                    {Message: &wire.Packet_LamportRelease{LamportRelease: &wire.LamportRelease{Time: over}}},
		"lamport's ack is about a lock":                                        {Message: &wire.Packet_LamportAck{}},
		"suzuki-kasami's request: number: 9007199254740992 is over":            {Message: &wire.Packet_SuzukiKasamiRequest{SuzukiKasamiRequest: &wire.SuzukiKasamiRequest{Number: over}}},
		"suzuki-kasami's token: queue: more than 1024":                         queue(many...),
		"suzuki-kasami's token: queue: a peer is named twice":                  queue("b", "a", "b"),
		"suzuki-kasami's token: queue: a peer needs a name":                    queue(""),
		"suzuki-kasami's token: served: more than 1024":                        ln(served...),
		"suzuki-kasami's token: served: the list is not sorted":                ln(served[1], served[0]),
		"suzuki-kasami's token: served: numbers start at 1":                    ln(&wire.SuzukiKasamiServed{Peer: "a"}),
		"suzuki-kasami's token: served: number: 9007199254740992 is over":      ln(&wire.SuzukiKasamiServed{Peer: "a", Number: over}),
		"suzuki-kasami's token: served: peer: peer name \"A\": use lower-case": ln(&wire.SuzukiKasamiServed{Peer: "A", Number: 1}),
	} {
		p.Number = 1
		if want != "lamport's ack is about a lock" {
			p.Lock = "x"
		}
		_, err := decode(t, p)
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "packet 0 of a batch") {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

// What cannot be true is refused, and the error names the place.
func TestRefusesRelay(t *testing.T) {
	stamp := &wire.Stamp{Time: 4, Peer: "c", Incarnation: 1}
	lease := &wire.Lease{AskedNs: 1, LengthNs: 1}
	const over = uint64(algo.MaxTime) + 1
	many := make([]*wire.Stamp, maxPeers+1)
	for i := range many {
		many[i] = &wire.Stamp{Peer: fmt.Sprintf("p%04d", i)}
	}
	vote := func(change func(v *wire.RelayVote)) *wire.Packet {
		v := &wire.RelayVote{Term: stamp, Ballot: 1, Offer: 1, Ceiling: 1, Lease: lease}
		change(v)
		return &wire.Packet{Message: &wire.Packet_RelayVote{RelayVote: v}}
	}
	release := func(served ...*wire.Stamp) *wire.Packet {
		return &wire.Packet{Message: &wire.Packet_RelayRelease{RelayRelease: &wire.RelayRelease{Term: stamp, Served: served}}}
	}
	for want, p := range map[string]*wire.Packet{
		"vote: ballot: 9007199254740992 is over the largest":       vote(func(v *wire.RelayVote) { v.Ballot = over }),
		"vote: offer: 9007199254740992 is over the largest":        vote(func(v *wire.RelayVote) { v.Offer = over }),
		"vote: ceiling: 9007199254740992 is over the largest":      vote(func(v *wire.RelayVote) { v.Ceiling = over }),
		"vote: lease: it is missing":                               vote(func(v *wire.RelayVote) { v.Lease = nil }),
		"vote: lease: -1 ns is not a valid lease":                  vote(func(v *wire.RelayVote) { v.Lease = &wire.Lease{LengthNs: -1} }),
		"vote: lease: 9223372036854775807 ns is not a valid lease": vote(func(v *wire.RelayVote) { v.Lease = &wire.Lease{LengthNs: 1<<63 - 1} }),
		"vote: lease: asked: -1 ns is not a valid clock":           vote(func(v *wire.RelayVote) { v.Lease = &wire.Lease{AskedNs: -1} }),
		"vote: term: it is missing":                                vote(func(v *wire.RelayVote) { v.Term = nil }),
		"vote: term: peer: it is missing":                          vote(func(v *wire.RelayVote) { v.Term = &wire.Stamp{} }),
		"request: now: 9223372036854775807 ns is not a valid clock": {Message: &wire.Packet_RelayRequest{
			RelayRequest: &wire.RelayRequest{Stamp: stamp, NowNs: 1<<63 - 1}}},
		"renewed: eldest: time: 9007199254740992 is over": {Message: &wire.Packet_RelayRenewed{
			RelayRenewed: &wire.RelayRenewed{Term: stamp, Lease: lease, Eldest: &wire.Stamp{Time: over, Peer: "b"}}}},
		"release: served: more than 1024":         release(many...),
		"release: served: the list is not sorted": release(stamp, stamp),
		"yield is about a lock":                   {Message: &wire.Packet_RelayYield{RelayYield: &wire.RelayYield{Term: stamp}}},
		"cancel: stamp: it is missing":            {Message: &wire.Packet_RelayCancel{}},
	} {
		p.Number = 1
		if want != "yield is about a lock" {
			p.Lock = "x"
		}
		_, err := decode(t, p)
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "packet 0 of a batch") {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

// A request in nobody's name is refused.
func TestRefusesTrees(t *testing.T) {
	for _, m := range []*wire.NaimiTrehelRequest{nil, {}, {Peer: "a b"}} {
		p := &wire.Packet{Number: 1, Lock: "x", Message: &wire.Packet_NaimiTrehelRequest{NaimiTrehelRequest: m}}
		_, err := decode(t, p)
		if err == nil || !strings.Contains(err.Error(), "naimi-trehel's request: ") || !strings.Contains(err.Error(), "packet 0 of a batch") {
			t.Errorf("%v: %v", m, err)
		}
	}
}

// marshal encodes a frame with one packet by the generated code.
func marshal(t *testing.T, p *wire.Packet) []byte {
	t.Helper()
	b, err := proto.Marshal(&wire.Frame{Frame: &wire.Frame_Batch{Batch: &wire.Batch{Packets: []*wire.Packet{p}}}})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func decode(t *testing.T, p *wire.Packet) ([]node.Packet, error) {
	t.Helper()
	packets, _, err := new(Coder).Decode(nil, marshal(t, p))
	return packets, err
}

// roundTrip checks that the generated code reads all of a packet and writes the same bytes, that
// these decode to the same packet, and that they are no more than estimated.
func roundTrip(t *testing.T, p node.Packet) *wire.Packet {
	t.Helper()
	b := new(Coder).Encode(nil, []node.Packet{p})
	if size := (&link.Config{Size: Bound}).PacketSize(&p); len(b) > size {
		t.Errorf("%v takes %d bytes, estimated were %d", p, len(b), size)
	}
	var frame wire.Frame
	if err := (proto.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(b, &frame); err != nil {
		t.Fatal(err)
	}
	generated := frame.GetBatch().GetPackets()[0]
	if want := marshal(t, generated); !slices.Equal(b, want) || Size(&p) != proto.Size(generated) {
		t.Errorf("%v is encoded as %x, of size %d, want %x", p, b, Size(&p), want)
	}
	got, _, err := new(Coder).Decode(nil, b)
	clear(b) // a stream uses its buffer again
	if err != nil || len(got) != 1 || !reflect.DeepEqual(got[0], p) {
		t.Errorf("%v came back as %v, %v", p, got, err)
	}
	return generated
}

// There is a sample of every kind of message in the schema, so that the fuzzer
// begins with each.
func TestSamples(t *testing.T) {
	var have []string
	kinds := (&wire.Packet{}).ProtoReflect().Descriptor().Oneofs().ByName("message")
	for _, p := range samples() {
		have = append(have, string(roundTrip(t, p).ProtoReflect().WhichOneof(kinds).Name()))
	}
	for i := range kinds.Fields().Len() {
		if name := string(kinds.Fields().Get(i).Name()); !slices.Contains(have, name) {
			t.Errorf("no sample is a %s", name)
		}
	}
}

// A kind of message without a place in the schema is a mistake in this program.
func TestUnknownMessage(t *testing.T) {
	for _, f := range []func(){
		func() { Bound(stranger{}) },
		func() { Size(&node.Packet{Message: stranger{}}) },
	} {
		func() {
			defer func() {
				if recover() == nil {
					t.Error("a message of no known kind was encoded")
				}
			}()
			f()
		}()
	}
}

type stranger struct{}

func (stranger) Kind() string                               { return "stranger" }
func (stranger) AppendFields(dst []algo.Field) []algo.Field { return dst }

// FuzzDecode feeds any bytes to the decoder. What it accepts must come back the same after another
// round.
func FuzzDecode(f *testing.F) {
	var c Coder // keeps names from input to input, as on a stream
	for _, p := range samples() {
		f.Add(c.Encode(nil, []node.Packet{p, p}))
	}
	f.Add(append(c.Encode(nil, samples()[:1]), frameBeat<<3|2, 0))
	f.Fuzz(func(t *testing.T, frame []byte) {
		packets, _, err := c.Decode(nil, frame)
		if err != nil {
			return
		}
		for _, p := range packets {
			roundTrip(t, p)
		}
		var generated wire.Frame
		if (proto.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(frame, &generated) != nil {
			return // in a field that the decoder has no use for
		}
		list := generated.GetBatch().GetPackets()
		if len(list) != len(packets) {
			t.Fatalf("%d packets, and the generated code reads %d", len(packets), len(list))
		}
		for i, p := range list {
			if got := roundTrip(t, packets[i]); got.Number != p.Number || got.Lock != p.Lock || reflect.TypeOf(got.Message) != reflect.TypeOf(p.Message) {
				t.Errorf("got %v, and the generated code reads %v", got, p)
			}
		}
	})
}
