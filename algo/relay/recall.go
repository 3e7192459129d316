package relay

import (
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
)

// heard returns what a message has said about the memo. Older versions say nothing, and
// that does not mean that there is none (rule 26).
func (p *Process) heard(from int, m *msg.Recall) *msg.Recall {
	if m == nil && p.site.Peers[from].Forgets {
		return &msg.Recall{Kind: msg.Unknown}
	}
	return m
}

// recall returns what this voter says about the memo in a VOTE (rule 20).
func (v *voter) recall() *msg.Recall {
	if v.blank {
		return &msg.Recall{Kind: msg.Unknown}
	}
	if m := v.memos.get(v.site.Name); m.Number > 0 {
		return &msg.Recall{Kind: msg.Newest, Memo: m}
	}
	return nil
}

// store keeps the memo of a RENEW, or tells what this voter has (rules 20 and 21).
func (v *voter) store(m *msg.Recall) *msg.Recall {
	switch {
	case m == nil:
		return nil
	case m.Kind == msg.Unknown:
		return v.report()
	}
	if number := v.memos.get(v.site.Name).Number; number >= m.Number {
		return &msg.Recall{Kind: msg.Kept, Memo: algo.Memo{Number: number}}
	}
	if v.failing || m.Kind != msg.Found && !v.memos.fits(v.site.Name, m.Text) {
		return &msg.Recall{Kind: msg.Full}
	}
	v.site.Emit(algo.Output{Kind: algo.Store, Memo: &m.Memo})
	return nil // stored answers
}

// report is recall for an owner that asks.
func (v *voter) report() *msg.Recall {
	if r := v.recall(); r != nil {
		return r
	}
	return &msg.Recall{Kind: msg.Newest}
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
		said = &msg.Recall{Kind: msg.Kept, Memo: algo.Memo{Number: m.Number}}
	}
	v.site.Upkeep(to, msg.Renewed{Term: v.vote.term, Ceiling: v.vote.ceiling, Eldest: v.eldest(to), Now: v.site.Now, Memo: said}, whyStored)
}
