package transport

import (
	"reflect"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/transport/link"
	"github.com/conchlock/conch/internal/peer/transport/wire"
)

// hellos are an empty one, and one in which everything is set.
func hellos() []*link.Hello {
	return []*link.Hello{{}, {
		Version: 3, VersionMin: 2,
		Identity: link.Identity{
			Cluster: "c", Algorithm: "relay", Open: true, Members: []link.Member{{Name: "a", Votes: 1}, {Name: "b"}}, TTL: 5, Drift: 7,
			Follows: true, Configuration: algo.Configuration{
				Version: 23, Members: []algo.Member{{Name: "a", Addr: "x:1", Votes: true, ID: 29, Key: algo.Key{1}, ClientAddr: "x:2", NoVote: true, Rejoined: true}, {Name: "b"}},
				TTL: 31, Before: 37, Floor: 41, Cluster: 43, Recovered: true,
				Policy: algo.Policy{
					CA: algo.Key{2}, WantVoters: 5, ReplaceAfter: 47, Marked: true,
					Invitations: []algo.Invitation{{Key: algo.Key{3}, Created: 53, Expires: 59, Uses: 2, Reusable: true, Addrs: "x:3", Named: true}},
					Clients:     []algo.Client{{Name: "billing", Key: algo.Key{4}, Created: 61, Addrs: "x:4", Named: true, Rights: "take"}},
				},
			},
		},
		From: "a", To: "b", Incarnation: 9, Clock: 11, Known: 13, Process: 1<<64 - 1, KnownProcess: 17, KnewEarlier: true, Floor: 19, Abstains: 23,
		Former: []algo.PeerName{"x", "y"}, Release: "0.15.0",
	}}
}

// What is said in a hello is heard, all of it.
func TestHello(t *testing.T) {
	all := hellos()[1]
	for _, full := range []reflect.Value{reflect.ValueOf(*all), reflect.ValueOf(all.Identity)} {
		for i := range full.NumField() {
			if full.Field(i).IsZero() {
				t.Errorf("no sample says %s", full.Type().Field(i).Name)
			}
		}
	}
	for _, h := range hellos() {
		bytes, err := proto.Marshal(encodeHello(h))
		if err != nil {
			t.Fatal(err)
		}
		var got wire.Hello
		if err := proto.Unmarshal(bytes, &got); err != nil || !reflect.DeepEqual(decodeHello(&got), h) {
			t.Errorf("%v came back as %v, %v", h, decodeHello(&got), err)
		}
	}
}

// FuzzHello feeds any bytes to the decoders of the handshake.
func FuzzHello(f *testing.F) {
	for _, h := range hellos() {
		bytes, err := proto.Marshal(encodeHello(h))
		if err != nil {
			f.Fatal(err)
		}
		f.Add(bytes)
	}
	f.Fuzz(func(t *testing.T, bytes []byte) {
		var answer wire.Answer
		if proto.Unmarshal(bytes, &answer) == nil {
			_ = decodeAnswer(&link.Frame{}, &answer)
		}
		var hello wire.Hello
		if proto.Unmarshal(bytes, &hello) == nil {
			h := decodeHello(&hello)
			if again := decodeHello(encodeHello(h)); !reflect.DeepEqual(again, h) {
				t.Errorf("%v came back as %v", h, again)
			}
		}
	})
}

// The mark travels in the number of wanted voters, where peers of 0.15 look for it.
func TestMarkInHello(t *testing.T) {
	if got := encodeHello(hellos()[1]).GetConfiguration().GetPolicy().GetWantVoters(); got != 256+5 {
		t.Errorf("want_voters is %d", got)
	}
}
