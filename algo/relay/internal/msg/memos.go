package msg

import (
	"strconv"

	"github.com/conchlock/conch/algo"
)

// Recall is what a message says about the memo of its lock. In VOTE and TOKEN, nil means
// that the lock has none. In RENEW and RENEWED, nil says nothing.
type Recall struct {
	Kind RecallKind
	algo.Memo
}

// GoString is for comparing messages.
func (r Recall) GoString() string { return string('0'+rune(r.Kind)) + r.Memo.GoString() }

// RecallKind is the kind of a Recall.
type RecallKind uint8

const (
	// Unknown: the sender cannot tell what the newest memo is. In RENEW it asks for it.
	Unknown RecallKind = iota + 1
	// Newest: the sender knows of no newer memo than this one.
	Newest
	// Confirmed: nor does anybody else, and a majority has this one on disk.
	Confirmed
	// Kept: the voter has this memo or a newer one on disk. There is no text.
	Kept
	// Full: the voter has no room for the memo, or its disk fails.
	Full
	// Found: as Newest, in a RENEW, but not written by this owner. There is room for it.
	Found
)

// Fetch asks a voter for the memos of all locks after one of that name. Its sender has
// just started, or has adopted a version.
type Fetch struct{ After string }

// Kind implements algo.Message.
func (Fetch) Kind() string { return "fetch" }

// AppendFields implements algo.Message.
func (m Fetch) AppendFields(dst []algo.Field) []algo.Field {
	if m.After == "" {
		return dst
	}
	return append(dst, algo.Field{Key: "after", Value: m.After})
}

// Memos is one page of the answer to a Fetch. It is about no single lock. All pages of an answer
// have the same Blank and Damaged.
type Memos struct {
	List    []algo.LockMemo
	More    bool // there are more after the last one
	Blank   bool // the sender does not know all its memos either
	Damaged bool // it is blank because it has dropped a damaged memo
}

// Kind implements algo.Message.
func (Memos) Kind() string { return "memos" }

// AppendFields implements algo.Message.
func (m Memos) AppendFields(dst []algo.Field) []algo.Field {
	dst = number(dst, "memos", uint64(len(m.List)))
	switch {
	case m.Damaged:
		dst = append(dst, algo.Field{Key: "sender", Value: "damaged"})
	case m.Blank:
		dst = append(dst, algo.Field{Key: "sender", Value: "blank"})
	}
	return dst
}

// Drop tells a voter that all voters have the empty memo with this number on disk.
type Drop struct{ Number algo.Token }

// Kind implements algo.Message.
func (Drop) Kind() string { return "drop" }

// AppendFields implements algo.Message.
func (m Drop) AppendFields(dst []algo.Field) []algo.Field {
	return append(dst, algo.Field{Key: "number", Value: strconv.FormatUint(uint64(m.Number), 10)})
}

// Probe is sent back as an echo, behind all that was on the link. It is about no single lock.
type Probe struct {
	Round uint64
	Echo  bool
}

// Kind implements algo.Message.
func (Probe) Kind() string { return "probe" }

// AppendFields implements algo.Message.
func (m Probe) AppendFields(dst []algo.Field) []algo.Field {
	return append(dst, algo.Field{Key: "round", Value: strconv.FormatUint(m.Round, 10)}, algo.Field{Key: "echo", Value: strconv.FormatBool(m.Echo)})
}
