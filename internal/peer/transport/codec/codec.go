// Package codec turns packets into the protobuf of wire/peers.proto and back. It trusts nothing
// that it decodes, and its errors name the place.
//
// Each kind of message has one layout, which serves both directions. Going through the generated
// types instead would take a fifth of the CPU time of a handoff. The tests check the layouts
// against those types.
//
// Layouts read the usual encoding, and refuse the others that protobuf allows, such as a field that
// comes twice or a list that is not packed. Decode has the generated types rewrite those first.
package codec

import (
	"fmt"
	"reflect"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/node"
	"github.com/conchlock/conch/internal/peer/transport/wire"
)

const (
	// Numbers of fields in the schema.
	frameHello   = 1
	frameBatch   = 2
	frameBeat    = 3
	batchPackets = 1

	maxPeers  = 1024     // that one message names
	maxNames  = 4096     // that a Coder remembers
	maxKept   = 64 << 10 // bytes of a frame that it may keep alive after the next one
	unlimited = -1       // a list that only the size of a frame bounds
)

// Coder encodes or decodes the packets of one stream. The zero value is ready for use.
type Coder struct {
	decodes bool
	out     []byte // encoded so far
	in      *input // the innermost message that is being decoded
	err     error

	// Names that have come before are neither checked nor allocated again.
	peers map[string]algo.PeerName
	locks map[string]string
}

// Encode appends a Frame with a batch of packets to dst. It panics if the schema has no place for
// a message.
func (c *Coder) Encode(dst []byte, packets []node.Packet) []byte {
	c.decodes, c.out = false, dst
	put(c, frameBatch, packets, func(c *Coder, packets []node.Packet) []node.Packet {
		repeated(c, batchPackets, "", &packets, unlimited, packet)
		return packets
	})
	dst, c.out = c.out, nil
	return dst
}

// Decode appends the packets of a Frame to dst, and reports whether the frame is a batch. The
// packets share no memory with the frame.
func (c *Coder) Decode(dst []node.Packet, frame []byte) (packets []node.Packet, isBatch bool, err error) {
	if packets, isBatch, err = c.decode(dst, frame); err != nil {
		if usual, ok := normalize(frame); ok {
			return c.decode(dst, usual)
		}
	}
	return packets, isBatch, err
}

// normalize returns the usual encoding of a Frame, if the bytes are one.
func normalize(frame []byte) (usual []byte, ok bool) {
	var f wire.Frame
	if (proto.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(frame, &f) != nil {
		return nil, false
	}
	usual, err := proto.Marshal(&f)
	return usual, err == nil
}

// decode is Decode for the usual encoding.
func (c *Coder) decode(dst []node.Packet, frame []byte) (packets []node.Packet, isBatch bool, err error) {
	if c.in == nil || len(c.in.bytes) > maxKept {
		c.in = new(input)
	}
	c.decodes, c.err, c.in.bytes, c.in.scanned = true, nil, frame, false
	if !c.has(frameBatch) {
		return dst, false, c.err
	}
	if c.has(frameHello) || c.has(frameBeat) {
		c.refuse("a frame is a batch and something else")
	}
	var f field
	for b := c.single(frameBatch, protowire.BytesType).bytes; c.next(&b, &f); {
		if f.id == batchPackets && f.kind == protowire.BytesType {
			p := get(c, "", f.bytes, packet)
			if c.err != nil {
				return dst, true, fmt.Errorf("packet %d of a batch, number %d: %w", len(dst), p.Number, c.err)
			}
			dst = append(dst, p)
		}
	}
	return dst, true, c.err
}

// Size returns how many bytes a packet takes on the wire, without the tags of its batch and frame,
// and without what gRPC, HTTP/2 and TCP put around them.
func Size(p *node.Packet) int {
	c := Coder{out: make([]byte, 0, 256)}
	packet(&c, *p)
	return len(c.out)
}

func packet(c *Coder, p node.Packet) node.Packet {
	if integer(c, 1, &p.Number); p.Number == 0 {
		c.refuse("numbers start at 1")
	}
	number(c, 2, "time", &p.Time)
	optional(c, 3, "", &p.Lock, lock)
	boolean(c, 4, &p.Upkeep)
	if !c.decodes {
		k := kindOf(p.Message)
		put(c, k.id, p.Message, k.visit)
		return p
	}
	var f field
	for b := c.in.bytes; c.next(&b, &f); {
		if f.kind != protowire.BytesType || int(f.id) >= len(kindByID) || kindByID[f.id] == nil {
			continue
		}
		if p.Message != nil {
			c.refuse("it has two messages")
		}
		k := kindByID[f.id]
		if p.Message = get(c, k.name, f.bytes, k.visit); p.Lock == "" && !k.lockless {
			c.refuse("%s is about a lock, and it names none", k.name)
		}
	}
	if p.Message == nil {
		c.refuse("it has no message that this version knows")
	}
	return p
}

// kind is one kind of message.
type kind struct {
	id       protowire.Number // of its field in Packet
	name     string
	goType   reflect.Type
	visit    layout[algo.Message]
	lockless bool // it is about no single lock
}

// message returns the kind of the messages of type T.
func message[T algo.Message](id protowire.Number, algorithm string, visit layout[T]) *kind {
	var zero T
	return &kind{id: id, name: algorithm + "'s " + zero.Kind(), goType: reflect.TypeFor[T](), visit: func(c *Coder, m algo.Message) algo.Message {
		if c.decodes {
			return visit(c, zero)
		}
		visit(c, m.(T))
		return m
	}}
}

func lockless(k *kind) *kind {
	k.lockless = true
	return k
}

// These tables never change.
var kindByID, kindByType = index(slices.Concat(relayKinds(), membershipKinds(), classicKinds()))

func index(kinds []*kind) (byID [128]*kind, byType map[reflect.Type]*kind) {
	byType = make(map[reflect.Type]*kind, len(kinds))
	for _, k := range kinds {
		byID[k.id], byType[k.goType] = k, k
	}
	return byID, byType
}

func kindOf(m algo.Message) *kind {
	k := kindByType[reflect.TypeOf(m)]
	if k == nil {
		panic(fmt.Sprintf("codec: no place in the schema for a %T", m))
	}
	return k
}

// number visits a Lamport time, a token or another count, which is at most algo.MaxTime.
func number[T ~uint64](c *Coder, id protowire.Number, name string, v *T) {
	if integer(c, id, v); *v > T(algo.MaxTime) {
		c.refuse("%s: %d is over the largest, %d", name, *v, algo.MaxTime)
	}
}

func stamp(c *Coder, s algo.Stamp) algo.Stamp {
	number(c, 1, "time", &s.Time)
	required(c, 2, "peer", &s.Peer, peer)
	integer(c, 3, &s.Incarnation)
	return s
}

// stamped is the layout of a message that has nothing but a stamp.
func stamped[T ~struct{ Stamp algo.Stamp }](c *Coder, m T) T {
	s := struct{ Stamp algo.Stamp }(m)
	required(c, 1, "stamp", &s.Stamp, stamp)
	return s
}

func peer(c *Coder, s algo.PeerName) algo.PeerName {
	return checked(c, s, &c.peers, algo.PeerName.Check)
}

func lock(c *Coder, s string) string { return checked(c, s, &c.locks, algo.CheckLock) }

// checked visits a name that is one of those known, or passes the check.
func checked[T ~string](c *Coder, name T, known *map[string]T, check func(T) error) T {
	if !c.decodes {
		return T(text(c, string(name)))
	}
	if name, ok := (*known)[string(c.in.bytes)]; ok {
		return name
	}
	name = T(c.in.bytes)
	if err := check(name); err != nil {
		c.refuse("%w", err)
		return ""
	}
	if *known == nil {
		*known = make(map[string]T)
	} else if len(*known) >= maxNames {
		clear(*known)
	}
	(*known)[string(name)] = name
	return name
}
