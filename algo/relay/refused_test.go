package relay_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay"
)

// holder is one of three voters, and inside. What it stores is on disk at once.
type holder struct {
	t        *testing.T
	process  algo.Process
	now      algo.Instant
	clock    algo.Time
	term     algo.Stamp
	slowDisk bool            // Nothing is on it until the test says so.
	answers  []algo.Output   // what it was told about the memo
	drops    []algo.PeerName // whom it has sent a DROP
	renew    relay.Renew     // the last one that it sent
}

// newHolder enters with the vote of b, which says this about the memo.
func newHolder(t *testing.T, b *relay.Recall, memos ...algo.LockMemo) *holder {
	h := &holder{t: t, now: algo.Instant(100 * ttl)}
	h.process = relay.New(algo.Setup{Self: "a", Incarnation: 1, Others: []algo.PeerName{"b", "c"}, Voters: []algo.PeerName{"a", "b", "c"},
		TTL: ttl, Linger: ttl / 4, Now: h.now, Kept: true, Memos: memos})
	for _, o := range []algo.PeerName{"b", "c"} {
		h.step(algo.Input{Kind: algo.Contact, From: o, Incarnation: 1})
	}
	h.step(algo.Input{Kind: algo.Acquire})
	h.receive("b", relay.Vote{Term: h.term, Ballot: 1, Offer: 100, Ceiling: 1 << 17, Lease: relay.Lease{Asked: h.now, Length: ttl}, Memo: b})
	return h
}

func (h *holder) step(in algo.Input) {
	h.clock++
	in.Time, in.Now = h.clock, h.now
	if in.Lock == "" && in.Kind != algo.Contact {
		in.Lock = "lock"
	}
	for _, o := range h.process.Step(in, nil) {
		switch o.Kind {
		case algo.Send:
			switch m := o.Message.(type) {
			case relay.Request:
				h.term = m.Stamp
			case relay.Renew:
				h.renew = m
			case relay.Drop:
				h.drops = append(h.drops, o.To)
			}
		case algo.Written, algo.Refused, algo.Shown:
			h.answers = append(h.answers, o)
		case algo.Store:
			if !h.slowDisk {
				h.step(algo.Input{Kind: algo.Stored, Lock: o.Lock, Memo: o.Memo})
			}
		}
	}
}

func (h *holder) receive(from algo.PeerName, m algo.Message) {
	h.step(algo.Input{Kind: algo.Receive, From: from, Message: m})
}

// renewed has a voter answer the last RENEW.
func (h *holder) renewed(from algo.PeerName, m relay.Recall) {
	h.receive(from, relay.Renewed{Term: h.term, Ceiling: 1 << 18, Lease: relay.Lease{Asked: h.renew.Now, Length: ttl}, Now: 1, Memo: &m})
}

func (h *holder) told(kind algo.OutputKind) bool {
	for _, o := range h.answers {
		if o.Kind == kind {
			return true
		}
	}
	return false
}

// Who reads while a memo is written that the voters refuse sees the one before it.
func TestReadOfRefused(t *testing.T) {
	h := newHolder(t, nil)
	h.step(algo.Input{Kind: algo.Write, Memo: &algo.Memo{Text: "new"}})
	h.step(algo.Input{Kind: algo.Read})
	h.renewed("b", relay.Recall{Kind: relay.Full})
	h.renewed("c", relay.Recall{Kind: relay.Full})
	if !h.told(algo.Refused) || !h.told(algo.Shown) {
		t.Errorf("the answers are %v: who reads waits for ever", h.answers)
	}
}

// A memo that was refused by most voters, and stored by one, hinders no later holder.
func TestRefusedIsFoundLater(t *testing.T) {
	long := strings.Repeat("m", algo.MaxMemo)
	var full []algo.LockMemo
	for i := range 64 << 20 / (algo.MaxMemo + len("lock0000") + 100) {
		full = append(full, algo.LockMemo{Lock: "lock" + strconv.Itoa(i), Memo: algo.Memo{Number: 1, Text: long}})
	}
	h := newHolder(t, &relay.Recall{Kind: relay.Newest, Memo: algo.Memo{Number: 7, Text: long}}, full...)
	h.step(algo.Input{Kind: algo.Read})
	for range 10 {
		h.renewed("c", relay.Recall{Kind: relay.Full})
		h.now = h.now.Add(ttl / 6)
		h.step(algo.Input{Kind: algo.Tick})
	}
	if !h.told(algo.Shown) {
		t.Errorf("the answers are %v: who reads waits as long as the voters are full", h.answers)
	}
}

// A voter says that it has the memo, loses its disk, and supports the term again before the holder's own
// disk is done. Only that one has the memo then.
func TestIgnoresWordOfLostDisk(t *testing.T) {
	h := newHolder(t, nil)
	h.slowDisk = true
	h.step(algo.Input{Kind: algo.Write, Memo: &algo.Memo{Text: "new"}})
	written := h.renew.Memo.Memo
	h.renewed("b", relay.Recall{Kind: relay.Kept, Memo: algo.Memo{Number: written.Number}})
	h.step(algo.Input{Kind: algo.Contact, From: "b", Incarnation: 2})
	for _, voter := range []algo.PeerName{"c", "c", "b"} {
		h.now = h.now.Add(ttl * 2 / 3)
		h.step(algo.Input{Kind: algo.Tick})
		h.receive(voter, relay.Renewed{Term: h.term, Ceiling: 1 << 18, Lease: relay.Lease{Asked: h.renew.Now, Length: ttl}, Now: 1})
	}
	if h.step(algo.Input{Kind: algo.Stored, Memo: &written}); h.told(algo.Written) {
		t.Error("one disk has the memo, and it counts as confirmed")
	}
	if h.renewed("b", relay.Recall{Kind: relay.Kept, Memo: algo.Memo{Number: written.Number}}); !h.told(algo.Written) {
		t.Error("two disks have the memo, and it is not confirmed")
	}
}
