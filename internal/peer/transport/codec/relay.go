package codec

import (
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay"
)

const (
	// maxInstant and maxLength bound what a peer says about time: 146 years of
	// a clock, and three days of a lease, which is more than twice the largest
	// TTL. What is computed from them does not overflow.
	maxInstant = 1 << 62
	maxLength  = 1 << 48
	// maxSharers bounds the sharers that one message names. Voters know more of them than
	// are inside.
	maxSharers = 8192
)

func relayKinds() []*kind {
	return []*kind{
		message(14, "relay", request),
		message(15, "relay", stamped[relay.Cancel]),
		message(16, "relay", vote),
		message(17, "relay", ballot[relay.Inquire]),
		message(18, "relay", ballot[relay.Yield]),
		message(19, "relay", renew),
		message(20, "relay", renewed),
		message(21, "relay", release),
		message(22, "relay", token),
		lockless(message(23, "relay", newborn)),
		lockless(message(24, "relay", fetch)),
		lockless(message(25, "relay", memos)),
		message(26, "relay", stay),
		message(27, "relay", stayed),
		message(28, "relay", wait),
		message(29, "relay", left),
		message(33, "relay", stays),
		message(34, "relay", check),
		message(35, "relay", checkAnswer),
		message(36, "relay", drop),
		lockless(message(37, "relay", probe)),
		message(58, "relay", next),
		message(59, "relay", behind),
		message(62, "relay", took),
		message(90, "relay", call),
		lockless(message(63, "relay", renewAll)),
		lockless(message(64, "relay", renewedAll)),
		lockless(message(42, "relay", adopted)),
		message(53, "relay", try),
		message(54, "relay", taken),
		lockless(message(55, "relay", farewell)),
		message(56, "relay", admit),
	}
}

func request(c *Coder, m relay.Request) relay.Request {
	required(c, 1, "stamp", &m.Stamp, stamp)
	instant(c, 2, "now", &m.Now)
	optional(c, 3, "share", &m.Share, share)
	if integer(c, 4, &m.Callers); m.Callers > algo.MaxSharers {
		c.refuse("%d callers are more than can share a lock", m.Callers)
	}
	return m
}

func try(c *Coder, m relay.Try) relay.Try {
	required(c, 1, "stamp", &m.Stamp, stamp)
	instant(c, 2, "now", &m.Now)
	optional(c, 3, "share", &m.Share, share)
	boolean(c, 4, &m.Again)
	return m
}

func taken(c *Coder, m relay.Taken) relay.Taken {
	required(c, 1, "stamp", &m.Stamp, stamp)
	required(c, 2, "holder", &m.Holder, peer)
	return m
}

func vote(c *Coder, m relay.Vote) relay.Vote {
	required(c, 1, "term", &m.Term, stamp)
	number(c, 2, "ballot", &m.Ballot)
	number(c, 3, "offer", &m.Offer)
	number(c, 4, "ceiling", &m.Ceiling)
	required(c, 5, "lease", &m.Lease, lease)
	optional(c, 6, "memo", &m.Memo, recall)
	sharers(c, 7, &m.Inside)
	return m
}

func ballot[T relay.Inquire | relay.Yield](c *Coder, m T) T {
	b := relay.Inquire(m)
	required(c, 1, "term", &b.Term, stamp)
	number(c, 2, "ballot", &b.Ballot)
	return T(b)
}

func renew(c *Coder, m relay.Renew) relay.Renew {
	required(c, 1, "term", &m.Term, stamp)
	number(c, 2, "number", &m.Number)
	instant(c, 3, "now", &m.Now)
	optional(c, 4, "memo", &m.Memo, recall)
	if c.decodes && c.has(5) || len(m.Gone) > 0 {
		required(c, 5, "gone", &m.Gone, packed)
	}
	sorted(c, "gone", m.Gone, itself)
	optional(c, 6, "ticket", &m.Ticket, ticketPointer)
	return m
}

func renewed(c *Coder, m relay.Renewed) relay.Renewed {
	required(c, 1, "term", &m.Term, stamp)
	number(c, 2, "ceiling", &m.Ceiling)
	required(c, 3, "lease", &m.Lease, lease)
	optional(c, 4, "eldest", &m.Eldest, stamp)
	instant(c, 5, "now", &m.Now)
	optional(c, 6, "memo", &m.Memo, recall)
	sharers(c, 7, &m.Inside)
	return m
}

func release(c *Coder, m relay.Release) relay.Release {
	required(c, 1, "term", &m.Term, stamp)
	number(c, 2, "number", &m.Number)
	served(c, 3, &m.Served)
	optional(c, 4, "ticket", &m.Ticket, ticketPointer)
	sharers(c, 5, &m.Inside)
	repeated(c, 6, "unreached", &m.Unreached, maxPeers, life)
	return m
}

func token(c *Coder, m relay.Token) relay.Token {
	required(c, 1, "term", &m.Term, stamp)
	number(c, 2, "number", &m.Number)
	number(c, 3, "ceiling", &m.Ceiling)
	required(c, 4, "lease", &m.Lease, lease)
	served(c, 5, &m.Served)
	optional(c, 6, "memo", &m.Memo, recall)
	sharers(c, 7, &m.Inside)
	optional(c, 8, "next", &m.Next, request)
	return m
}

func newborn(c *Coder, m relay.Newborn) relay.Newborn {
	repeated(c, 1, "to", &m.To, maxPeers, life)
	return m
}

func life(c *Coder, l relay.Life) relay.Life {
	required(c, 1, "peer", &l.Peer, peer)
	integer(c, 2, &l.Incarnation)
	return l
}

func adopted(c *Coder, m relay.Adopted) relay.Adopted {
	integer(c, 1, &m.Version)
	boolean(c, 2, &m.Votes)
	return m
}

func served(c *Coder, id protowire.Number, list *relay.Served) {
	repeated(c, id, "served", list, maxPeers, stamp)
	sorted(c, "served", *list, func(s algo.Stamp) algo.PeerName { return s.Peer })
}

func lease(c *Coder, l relay.Lease) relay.Lease {
	instant(c, 1, "asked", &l.Asked)
	length(c, 2, &l.Length)
	return l
}

func instant(c *Coder, id protowire.Number, name string, v *algo.Instant) {
	if integer(c, id, v); *v < 0 || *v > maxInstant {
		c.refuse("%s: %d ns is not a valid clock reading", name, *v)
	}
}

func length(c *Coder, id protowire.Number, v *algo.Duration) {
	if integer(c, id, v); *v < 0 || *v > maxLength {
		c.refuse("%d ns is not a valid lease length", *v)
	}
}

// Memos.

func fetch(c *Coder, m relay.Fetch) relay.Fetch {
	optional(c, 1, "after", &m.After, lock)
	return m
}

func drop(c *Coder, m relay.Drop) relay.Drop {
	number(c, 1, "number", &m.Number)
	return m
}

func probe(c *Coder, m relay.Probe) relay.Probe {
	integer(c, 1, &m.Round)
	boolean(c, 2, &m.Echo)
	return m
}

func memos(c *Coder, m relay.Memos) relay.Memos {
	repeated(c, 1, "memo", &m.List, unlimited, func(c *Coder, e algo.LockMemo) algo.LockMemo {
		required(c, 1, "lock", &e.Lock, lock)
		memo(c, &e.Memo)
		return e
	})
	sorted(c, "memos", m.List, func(e algo.LockMemo) string { return e.Lock })
	boolean(c, 2, &m.More)
	boolean(c, 3, &m.Blank)
	boolean(c, 4, &m.Damaged)
	return m
}

func recall(c *Coder, r *relay.Recall) *relay.Recall {
	if c.decodes {
		r = new(relay.Recall)
	}
	kind := int64(r.Kind)
	if integer(c, 1, &kind); kind < int64(relay.Unknown) || kind > int64(relay.Found) {
		c.refuse("%d is not a known kind", kind)
	} else if c.decodes { // several links may be encoding it
		r.Kind = relay.RecallKind(kind)
	}
	memo(c, &r.Memo)
	return r
}

// memo visits the fields that RelayMemo and RelayRecall have in common.
func memo(c *Coder, m *algo.Memo) {
	number(c, 2, "number", &m.Number)
	if optional(c, 3, "text", &m.Text, text); len(m.Text) > algo.MaxMemo {
		c.refuse("it has %d bytes, at most %d are allowed", len(m.Text), algo.MaxMemo)
	}
}

// Shared locks.

func stay(c *Coder, m relay.Stay) relay.Stay {
	required(c, 1, "term", &m.Term, stamp)
	number(c, 2, "number", &m.Number)
	required(c, 3, "share", &m.Share, part)
	instant(c, 4, "now", &m.Now)
	optional(c, 5, "ticket", &m.Ticket, ticketPointer)
	return m
}

func stayed(c *Coder, m relay.Stayed) relay.Stayed {
	number(c, 1, "number", &m.Number)
	required(c, 2, "lease", &m.Lease, lease)
	return m
}

func wait(c *Coder, m relay.Wait) relay.Wait {
	number(c, 1, "number", &m.Number)
	integer(c, 2, &m.Incarnation)
	optional(c, 3, "share", &m.Share, share)
	number(c, 4, "roll", &m.Roll)
	return m
}

func admit(c *Coder, m relay.Admit) relay.Admit {
	required(c, 1, "stamp", &m.Stamp, stamp)
	required(c, 2, "term", &m.Term, stamp)
	number(c, 3, "number", &m.Number)
	if integer(c, 4, &m.Callers); m.Callers == 0 || m.Callers > algo.MaxSharers {
		c.refuse("%d callers cannot be admitted", m.Callers)
	}
	number(c, 5, "lowest", &m.Lowest)
	required(c, 6, "lease", &m.Lease, lease)
	optional(c, 7, "memo", &m.Memo, recall)
	return m
}

func farewell(c *Coder, m relay.Farewell) relay.Farewell {
	number(c, 1, "doubt", &m.Doubt)
	number(c, 2, "from", &m.From)
	if (c.decodes && c.has(3)) || len(m.LetGo) > 0 {
		required(c, 3, "let_go", &m.LetGo, packed)
	}
	sorted(c, "let_go", m.LetGo, itself)
	return m
}

func left(c *Coder, m relay.Left) relay.Left {
	number(c, 1, "number", &m.Number)
	return m
}

func stays(c *Coder, m relay.Stays) relay.Stays {
	number(c, 1, "number", &m.Number)
	required(c, 2, "share", &m.Share, part)
	number(c, 3, "roll", &m.Roll)
	return m
}

func share(c *Coder, s algo.Share) algo.Share {
	integer(c, 1, &s.Take)
	integer(c, 2, &s.Of)
	if s.Take == 0 || s.Take > s.Of {
		c.refuse("%d of %d parts are no share of a lock", s.Take, s.Of)
	}
	return s
}

// part is the layout of a share that leaves room for others.
func part(c *Coder, s algo.Share) algo.Share {
	if s = share(c, s); s.Whole() {
		c.refuse("%d of %d parts leave no room for others", s.Take, s.Of)
	}
	return s
}

func sharers(c *Coder, id protowire.Number, list *[]relay.Sharer) {
	repeated(c, id, "inside", list, maxSharers, func(c *Coder, s relay.Sharer) relay.Sharer {
		number(c, 1, "number", &s.Number)
		if optional(c, 2, "peer", &s.Peer, peer); s.Peer != "" { // else it is out
			integer(c, 3, &s.Incarnation)
			required(c, 4, "share", &s.Share, part)
			length(c, 5, &s.Left)
		}
		return s
	})
	sorted(c, "inside", *list, func(s relay.Sharer) algo.Token { return s.Number })
}

// packed is the layout of tokens or serial numbers, one varint after the other.
func packed[T ~uint64](c *Coder, list []T) []T {
	if !c.decodes {
		for _, t := range list {
			c.out = protowire.AppendVarint(c.out, uint64(t))
		}
		return list
	}
	for b := c.in.bytes; len(b) > 0; {
		t, n := protowire.ConsumeVarint(b)
		if n < 0 || t > uint64(algo.MaxTime) || len(list) == maxSharers {
			c.refuse("it is not a list of at most %d tokens", maxSharers)
			break
		}
		list, b = append(list, T(t)), b[n:]
	}
	return list
}

// Holds that move.

func check(c *Coder, m relay.Check) relay.Check {
	required(c, 1, "ticket", &m.Ticket, ticket)
	boolean(c, 2, &m.Revoke)
	boolean(c, 3, &m.Forced)
	boolean(c, 4, &m.Again)
	return m
}

func checkAnswer(c *Coder, m relay.Checked) relay.Checked {
	required(c, 1, "ticket", &m.Ticket, ticket)
	verdict := int64(m.Verdict)
	if integer(c, 2, &verdict); verdict < int64(algo.Valid) || verdict > int64(algo.Revoked) {
		c.refuse("%d is not a known verdict", verdict)
	}
	m.Verdict = algo.Verdict(verdict)
	number(c, 3, "highest", &m.Highest)
	boolean(c, 4, &m.Again)
	return m
}

func ticket(c *Coder, t algo.Ticket) algo.Ticket {
	required(c, 1, "term", &t.Term, stamp)
	number(c, 2, "number", &t.Number)
	optional(c, 3, "share", &t.Share, part)
	integer(c, 4, &t.Key)
	integer(c, 5, &t.Move)
	return t
}

// ticketPointer never writes to t, since several links may be encoding it.
func ticketPointer(c *Coder, t *algo.Ticket) *algo.Ticket {
	if c.decodes {
		return new(ticket(c, algo.Ticket{}))
	}
	ticket(c, *t)
	return t
}
