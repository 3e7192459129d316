package relay

import "github.com/conchlock/conch/algo"

// Recall is what a message says about the memo of its lock. In VOTE and TOKEN, nil means
// that the lock has none. In RENEW and RENEWED, nil says nothing.
type Recall struct {
	Kind RecallKind
	algo.Memo
}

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

// GoString is for comparing messages.
func (r Recall) GoString() string { return string('0'+rune(r.Kind)) + r.Memo.GoString() }

// heard returns what a message has said about the memo. Older versions say nothing, and
// that does not mean that there is none (rule 26).
func (p *Process) heard(from int, m *Recall) *Recall {
	if m == nil && p.peers[from].forgets {
		return &Recall{Kind: Unknown}
	}
	return m
}

// recall returns what this voter says about the memo in a VOTE (rule 20).
func (v *voter) recall() *Recall {
	if v.blank {
		return &Recall{Kind: Unknown}
	}
	if m := v.memos.get(v.name); m.Number > 0 {
		return &Recall{Kind: Newest, Memo: m}
	}
	return nil
}

// store keeps the memo of a RENEW, or tells what this voter has (rules 20 and 21).
func (v *voter) store(m *Recall) *Recall {
	switch {
	case m == nil:
		return nil
	case m.Kind == Unknown:
		return v.report()
	}
	if number := v.memos.get(v.name).Number; number >= m.Number {
		return &Recall{Kind: Kept, Memo: algo.Memo{Number: number}}
	}
	if v.failing || m.Kind != Found && !v.memos.fits(v.name, m.Text) {
		return &Recall{Kind: Full}
	}
	v.emit(algo.Output{Kind: algo.Store, Memo: &m.Memo})
	return nil // stored answers
}

// report is recall for an owner that asks.
func (v *voter) report() *Recall {
	if r := v.recall(); r != nil {
		return r
	}
	return &Recall{Kind: Newest}
}

// stored tells the owner of the term that this voter supports what is now on its disk or,
// without a memo, that this voter knows what it has.
func (v *voter) stored(m *algo.Memo) {
	to := v.vote.owner
	if !v.vote.renewed || to < 0 {
		return
	}
	said := v.report()
	if m != nil {
		said = &Recall{Kind: Kept, Memo: algo.Memo{Number: m.Number}}
	}
	v.upkeep(to, Renewed{Term: v.vote.term, Ceiling: v.vote.ceiling, Eldest: v.eldest(to), Now: v.now, Memo: said}, whyStored)
}
