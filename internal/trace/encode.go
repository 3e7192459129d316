package trace

import (
	"encoding/json/jsontext"
	"strconv"
	"time"

	"github.com/conchlock/conch/algo"
)

// AppendEvent appends e as one line of a trace, with its line end.
//
// The fields come in the order of [Event]. ts, peer, incarnation, clock and
// event are always there; of the others those that are not empty, except that
// enter, extend, exit and lost always say their token. lease and waited are in
// nanoseconds. share is 2/3 for two of three parts, and 1 for one of any number. In a message, id, kind, from,
// to and clock are always there, upkeep if it is true; whatever else is in it
// is what the algorithm says, as strings. A field of the algorithm that has
// the name of one of those six is written with an underscore behind it.
func AppendEvent(dst []byte, e *Event) []byte {
	dst = append(dst, `{"ts":"`...)
	dst = e.At.UTC().AppendFormat(dst, time.RFC3339Nano)
	dst = append(dst, `","peer":`...)
	dst = appendString(dst, string(e.Peer))
	dst = append(dst, `,"incarnation":`...)
	dst = strconv.AppendUint(dst, uint64(e.Incarnation), 10)
	dst = append(dst, `,"clock":`...)
	dst = strconv.AppendUint(dst, uint64(e.Clock), 10)
	dst = append(dst, `,"event":`...)
	dst = appendString(dst, string(e.Kind))
	if e.Lock != "" {
		dst = append(dst, `,"lock":`...)
		dst = appendString(dst, e.Lock)
	}
	if e.Token != 0 || e.Kind.HasToken() {
		dst = append(dst, `,"token":`...)
		dst = strconv.AppendUint(dst, uint64(e.Token), 10)
	}
	if e.Lowest != 0 && e.Lowest != e.Token {
		dst = append(dst, `,"lowest":`...)
		dst = strconv.AppendUint(dst, uint64(e.Lowest), 10)
	}
	if e.Share != (algo.Share{}) {
		dst = append(dst, `,"share":"`...)
		dst = append(dst, e.Share.String()...)
		dst = append(dst, '"')
	}
	if e.Waited > 0 {
		dst = append(dst, `,"waited":`...)
		dst = strconv.AppendUint(dst, uint64(e.Waited), 10)
	}
	if e.Lease != 0 {
		dst = append(dst, `,"lease":`...)
		dst = strconv.AppendUint(dst, uint64(max(e.Lease, 0)), 10)
	}
	if e.Hidden {
		dst = append(dst, `,"hidden":true`...)
	}
	if e.Owner != "" {
		dst = append(dst, `,"owner":`...)
		dst = appendString(dst, e.Owner)
	}
	if e.Algorithm != "" {
		dst = append(dst, `,"algorithm":`...)
		dst = appendString(dst, e.Algorithm)
	}
	if e.Other != "" {
		dst = append(dst, `,"other":`...)
		dst = appendString(dst, string(e.Other))
	}
	if e.Reason != "" {
		dst = append(dst, `,"reason":`...)
		dst = appendString(dst, e.Reason)
	}
	if e.Message != nil {
		dst = append(dst, `,"message":`...)
		dst = appendMessage(dst, e.Message)
	}
	return append(dst, '}', '\n')
}

func appendMessage(dst []byte, m *Message) []byte {
	dst = append(dst, `{"id":"`...)
	dst = m.ID.Append(dst)
	dst = append(dst, `","kind":`...)
	dst = appendString(dst, m.Kind)
	dst = append(dst, `,"from":`...)
	dst = appendString(dst, string(m.From))
	dst = append(dst, `,"to":`...)
	dst = appendString(dst, string(m.To))
	dst = append(dst, `,"clock":`...)
	dst = strconv.AppendUint(dst, uint64(m.Clock), 10)
	if m.Upkeep {
		dst = append(dst, `,"upkeep":true`...)
	}
	for _, f := range m.Fields {
		dst = append(dst, ',')
		dst = appendString(dst, f.Key)
		if ReservedField(f.Key) {
			dst = append(dst[:len(dst)-1], '_', '"')
		}
		dst = append(dst, ':')
		dst = appendString(dst, f.Value)
	}
	return append(dst, '}')
}

// ReservedField says that key is one of a message's own.
func ReservedField[K string | []byte](key K) bool {
	switch string(key) {
	case "id", "kind", "from", "to", "clock", "upkeep":
		return true
	}
	return false
}

// Append appends the id as it is written: FROM-INCARNATION-NUMBER.
func (id MessageID) Append(dst []byte) []byte {
	dst = append(dst, id.From...)
	dst = append(dst, '-')
	dst = strconv.AppendUint(dst, uint64(id.Incarnation), 10)
	dst = append(dst, '-')
	return strconv.AppendUint(dst, id.Number, 10)
}

func (id MessageID) String() string { return string(id.Append(nil)) }

// HasToken says that an event of this kind is about a hold.
func (k Kind) HasToken() bool {
	return k.HasLease() || k == Exit || k == Lost || k == Ticket || k == LetGo || k == Admit || k.ChangesReservation()
}

// HasLease says that an event of this kind may say how long a hold lasts.
func (k Kind) HasLease() bool { return k == Enter || k == Extend || k == Resume }

// HasMessage says that an event of this kind is about a message.
func (k Kind) HasMessage() bool { return k == Send || k == Receive || k == Drop }

// appendString appends s as a JSON string.
func appendString(dst []byte, s string) []byte {
	dst, _ = jsontext.AppendQuote(dst, s) // The error only says that invalid UTF-8 has become U+FFFD.
	return dst
}

// Clone returns a copy of e that shares nothing that may change.
func (e *Event) Clone() Event {
	c := *e
	if e.Message != nil {
		m := *e.Message
		m.Fields = append([]algo.Field(nil), m.Fields...)
		c.Message = &m
	}
	return c
}
