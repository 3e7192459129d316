package voter

import (
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
)

// recall returns what this voter says about the memo in a VOTE. The winner takes the newest of a
// majority, so a blank voter must not claim that there is none (rules 20 and 25).
func (v *Voter) recall() *msg.Recall {
	if v.store.blank {
		return &msg.Recall{Kind: msg.Unknown}
	}
	if m := v.store.memos.get(v.site.Name); m.Number > 0 {
		return &msg.Recall{Kind: msg.Newest, Memo: m}
	}
	return nil
}

// keepMemo stores the memo of a RENEW, and returns what the answer says about it (rules 20 and 21).
func (v *Voter) keepMemo(m *msg.Recall) *msg.Recall {
	switch {
	case m == nil:
		return nil
	case m.Kind == msg.Unknown:
		return v.report()
	}
	if number := v.store.memos.get(v.site.Name).Number; number >= m.Number {
		return &msg.Recall{Kind: msg.Kept, Memo: algo.Memo{Number: number}}
	}
	if v.store.failing || m.Kind != msg.Found && !v.store.memos.fits(v.site.Name, m.Text, v.store.favored) {
		return &msg.Recall{Kind: msg.Full}
	}
	v.site.Emit(algo.Output{Kind: algo.Store, Memo: &m.Memo})
	return nil // Stored answers when the memo is on disk.
}

// report is recall for an owner that asks.
func (v *Voter) report() *msg.Recall {
	if r := v.recall(); r != nil {
		return r
	}
	return &msg.Recall{Kind: msg.Newest}
}

// Stored tells the owner of the term that this voter supports which memo is now on disk. Without a
// memo, it tells that this voter is no longer blank.
func (v *Voter) Stored(m *algo.Memo) {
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
