package site

import (
	"encoding/binary"
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
)

// Encoder writes state as bytes, by which the explorer recognizes a state that it has seen. The
// bytes are never stored or decoded.
type Encoder []byte

// Numbers appends integers.
func (e *Encoder) Numbers(list ...int64) {
	for _, n := range list {
		*e = binary.AppendVarint(*e, n)
	}
}

// Flags appends up to 64 booleans.
func (e *Encoder) Flags(list ...bool) {
	var b uint64
	for i, f := range list {
		if f {
			b |= 1 << i
		}
	}
	*e = binary.AppendUvarint(*e, b)
}

// Text appends a string.
func (e *Encoder) Text(s string) {
	*e = append(binary.AppendUvarint(*e, uint64(len(s))), s...)
}

// Stamp appends a stamp.
func (e *Encoder) Stamp(s algo.Stamp) {
	e.Numbers(int64(s.Time), int64(s.Incarnation))
	e.Text(string(s.Peer))
}

// Memo appends a memo.
func (e *Encoder) Memo(m algo.Memo) {
	e.Numbers(int64(m.Number))
	e.Text(m.Text)
}

// Ticket appends a ticket.
func (e *Encoder) Ticket(t algo.Ticket) {
	e.Stamp(t.Term)
	e.Numbers(int64(t.Number), int64(t.Share.Take), int64(t.Share.Of), int64(t.Key), int64(t.Move))
}

// Member appends a member of a bundle, which may be nil.
func (e *Encoder) Member(m *msg.Member) {
	if e.Flags(m != nil); m == nil {
		return
	}
	e.Text(m.Lock)
	e.Stamp(m.Term)
	e.Ticket(m.Ticket)
	e.Numbers(int64(m.Serial), int64(m.Number), int64(m.Share.Take), int64(m.Share.Of))
}

// Unshare replaces a slice by a copy, so that a clone can change it.
func Unshare[S ~[]E, E any](s *S) { *s = slices.Clone(*s) }
