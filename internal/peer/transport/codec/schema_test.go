package codec

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay"
	"github.com/conchlock/conch/internal/peer/node"
	"github.com/conchlock/conch/internal/peer/transport/wire"
)

// Every field of every message in the schema arrives in the Go field of its name, and goes back
// from there. So a layout can neither lack a field nor confuse two.
func TestSchema(t *testing.T) {
	kinds := (&wire.Packet{}).ProtoReflect().Descriptor().Oneofs().ByName("message").Fields()
	for i := range kinds.Len() {
		k := kinds.Get(i)
		t.Run(string(k.Name()), func(t *testing.T) {
			p := &wire.Packet{Number: 1, Time: 2, Lock: "x", Upkeep: true}
			m := p.ProtoReflect().Mutable(k).Message()
			fill(m, new(uint32))
			got, err := decode(t, p)
			if err != nil {
				t.Fatal(err)
			}
			name := strings.Replace(fmt.Sprintf("%T", got[0].Message), "msg.", "relay.", 1) // Package relay has aliases of these types.
			if !strings.EqualFold(strings.ReplaceAll(name, ".", ""), k.JSONName()) {
				t.Fatalf("it is a %s", name)
			}
			if g := got[0]; g.Number != 1 || g.Time != 2 || g.Lock != "x" || !g.Upkeep {
				t.Errorf("the packet is %v", g)
			}
			compare(t, string(k.Name()), protoreflect.ValueOf(m), reflect.ValueOf(got[0].Message))
			if back := roundTrip(t, got[0]); !proto.Equal(back, p) {
				t.Errorf("%v came back as %v", p, back)
			}
		})
	}
}

// fill gives each field a larger value than the one before, and each list two elements.
func fill(m protoreflect.Message, n *uint32) {
	value := func(zero protoreflect.Value) protoreflect.Value {
		*n++
		switch v := zero.Interface().(type) {
		case protoreflect.Message:
			fill(v, n)
			return zero
		case string:
			return protoreflect.ValueOf(fmt.Sprintf("n%03d", *n))
		case []byte:
			return protoreflect.ValueOf(fmt.Appendf(nil, "\xff%031d", *n)) // as long as a key
		case bool:
			return protoreflect.ValueOf(*n%2 == 0)
		case protoreflect.EnumNumber:
			return protoreflect.ValueOfEnum(2)
		default:
			return protoreflect.ValueOf(reflect.ValueOf(*n).Convert(reflect.TypeOf(v)).Interface())
		}
	}
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		if f := fields.Get(i); f.IsList() {
			list := m.Mutable(f).List()
			list.Append(value(list.NewElement()))
			list.Append(value(list.NewElement()))
		} else {
			m.Set(f, value(m.NewField(f)))
		}
	}
}

func compare(t *testing.T, path string, want protoreflect.Value, got reflect.Value) {
	switch got = reflect.Indirect(got); want := want.Interface().(type) {
	case protoreflect.Message:
		for f, v := range want.Range {
			name := strings.NewReplacer("_ns", "", "_", "", "memos", "list").Replace(string(f.Name()))
			named := func(s string) bool { return strings.EqualFold(s, name) }
			field := got.FieldByNameFunc(named)
			if !field.IsValid() {
				field = got.FieldByName("Life").FieldByNameFunc(named)
			}
			compare(t, path+"."+name, v, field)
		}
	case protoreflect.List:
		for i := range want.Len() {
			compare(t, path, want.Get(i), got.Index(i))
		}
	default:
		if !reflect.ValueOf(want).Convert(got.Type()).Equal(got) {
			t.Errorf("%s is %v, want %v", path, got, want)
		}
	}
}

// Fields of later versions are ignored. Bytes that are not protobuf are refused.
func TestOddBytes(t *testing.T) {
	tag := func(id protowire.Number, kind protowire.Type, value ...byte) []byte {
		return append(protowire.AppendTag(nil, id, kind), value...)
	}
	for _, c := range []struct {
		more []byte
		want string
	}{
		{tag(5, protowire.VarintType, 7), "<nil>"},
		{tag(6, protowire.Fixed32Type, 1, 2, 3, 4), "<nil>"},
		{tag(1000, protowire.BytesType, 1, 0xff), "<nil>"},
		{tag(1000, protowire.BytesType, 9, 0), "not protobuf"},
	} {
		p := &wire.Packet{Number: 1, Lock: "x", Message: &wire.Packet_RingWant{}}
		p.ProtoReflect().SetUnknown(c.more)
		if _, err := decode(t, p); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("with %x: got %v, want %q", c.more, err, c.want)
		}
	}
}

// BenchmarkHandoff encodes and decodes the frame of a handoff among three peers.
func BenchmarkHandoff(b *testing.B) {
	s := func(p algo.PeerName) algo.Stamp { return algo.Stamp{Time: 1 << 50, Peer: p, Incarnation: 1 << 50} }
	request := relay.Request{Stamp: s("a"), Now: 1 << 40}
	packets := []node.Packet{
		{Number: 1000, Time: 1 << 50, Lock: "report", Message: relay.Token{
			Term: s("a"), Number: 1 << 50, Ceiling: 1 << 51, Lease: relay.Lease{Asked: 1 << 40, Length: 1 << 32}, Served: relay.Served{s("a"), s("b"), s("c")}, Next: request,
		}},
		{Number: 1001, Time: 1 << 50, Lock: "report", Message: request},
	}
	var c Coder
	var frame []byte
	var err error
	for b.Loop() {
		frame = c.Encode(frame[:0], packets)
		if packets, _, err = c.Decode(packets[:0], frame); err != nil {
			b.Fatal(err)
		}
	}
}
