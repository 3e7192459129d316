package relay

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
)

// Clone implements algo.Process.
func (p *Process) Clone() algo.Process {
	c := *p
	c.peers = slices.Clone(p.peers)
	c.locks = make(map[string]*lock, len(p.locks))
	c.wakes = make(wakes, len(p.wakes))
	c.memos.list, c.doomed = slices.Clone(p.memos.list), slices.Clone(p.doomed)
	for name, l := range p.locks {
		m := l.clone(&c)
		c.locks[name] = m
		if m.place >= 0 {
			c.wakes[m.place] = m
		}
	}
	c.unshareBundles()
	return &c
}

// clone returns a copy for another process. What is replaced, but never changed, is shared.
func (l *lock) clone(p *Process) *lock {
	m := new(*l)
	m.connect(p)
	unshare(&m.queue.waiting)
	unshare(&m.hearsay.list)
	unshare(&m.voter.ledger.sharerList)
	unshare(&m.candidate.ballots)
	unshare(&m.candidate.joined)
	unshare(&m.candidate.sharers)
	unshare(&m.owner.support)
	unshare(&m.owner.room.sharerList)
	unshare(&m.owner.memo.said)
	unshare(&m.stays.list)
	for i := range m.stays.list {
		unshare(&m.stays.list[i].granted)
	}
	unshare(&m.voter.stubs.list)
	unshare(&m.tries.list)
	m.carrier.list = nil
	for _, old := range l.carrier.list {
		h := new(*old)
		h.carrier, h.memo.scope = &m.carrier, &m.scope
		unshare(&h.checked)
		unshare(&h.sure)
		unshare(&h.granted)
		unshare(&h.support)
		unshare(&h.memo.said)
		m.carrier.list = append(m.carrier.list, h)
	}
	return m
}

func unshare[S ~[]E, E any](s *S) { *s = slices.Clone(*s) }

// AppendState implements algo.Process.
func (p *Process) AppendState(dst []byte) []byte {
	e := encoder(dst)
	e.numbers(int64(p.incarnation), int64(p.abstains), int64(p.floor), int64(p.folded), int64(p.ballot), int64(p.doubted), int64(p.unknown), int64(p.least), int64(p.outlived))
	e.numbers(int64(p.dials.next), int64(p.dials.pause))
	e.flags(p.stopped, p.behind, p.blank, p.damaged, p.asks, p.again, p.ends)
	if p.config != nil {
		e.numbers(int64(p.before), int64(p.joins), int64(p.lapses), int64(p.endsIn))
		e.flags(p.fetched, p.wipes)
	}
	for _, m := range p.memos.list {
		e.text(m.Lock)
		e.memo(m.Memo)
	}
	e.text("")
	e.numbers(int64(p.erased), int64(p.round), int64(len(p.doomed)))
	for _, d := range p.doomed {
		e.text(d.lock)
		e.numbers(int64(d.number), int64(d.due))
	}
	p.farewells.append(&e)
	for i, o := range p.peers {
		if p.open || p.config != nil {
			e.text(string(p.names[i]))
		}
		e.numbers(int64(o.incarnation))
		e.flags(o.up, o.stranger, o.forgets, o.asked, o.owed, o.noTickets, o.noDrops, o.legacy, o.suspect, o.voteless)
		e.numbers(int64(o.said), int64(o.probed), int64(o.lost), int64(o.version))
		for _, life := range o.newborn {
			e.text(string(life.Peer))
			e.numbers(int64(life.Incarnation))
		}
	}
	p.appendBundles(&e)
	for _, name := range slices.Sorted(maps.Keys(p.locks)) {
		e.text(name)
		p.locks[name].append(&e)
	}
	return e
}

// append encodes a lock.
func (l *lock) append(e *encoder) {
	e.member(l.parked)
	l.queue.append(e)
	l.hearsay.append(e)
	l.voter.append(e)
	l.candidate.append(e)
	l.owner.append(e)
	l.tries.append(e)
	e.numbers(int64(l.stays.doubt), int64(len(l.stays.list)))
	for i := range l.stays.list {
		l.stays.list[i].append(e)
	}
	e.numbers(int64(len(l.carrier.list)), int64(len(l.voter.stubs.list)))
	for _, h := range l.carrier.list {
		h.append(e)
	}
	if m := l.voter.stubs.released; m != nil {
		e.ticket(*m.Ticket)
		e.numbers(int64(m.Number), int64(l.voter.stubs.passBy))
		for _, s := range m.Served {
			e.stamp(s)
		}
	}
	for _, s := range l.voter.stubs.list {
		e.ticket(s.Ticket)
		e.text(string(s.Carrier))
		e.numbers(int64(s.Incarnation), int64(s.Until))
		e.flags(s.Void, s.Revoked)
	}
}

func (h *carried) append(e *encoder) {
	e.ticket(h.ticket)
	e.flags(h.revoked, h.voided, h.hasTerm)
	e.numbers(int64(h.phase), int64(h.since), int64(h.deadline), int64(h.due), int64(h.number), int64(h.ceiling))
	for _, v := range h.voters {
		e.flags(h.sure[v])
		e.numbers(int64(h.checked[v]), int64(h.granted[v]), int64(h.support[v].ceiling), int64(h.support[v].deadline), int64(h.support[v].vouched))
	}
	h.memo.append(e)
	e.member(h.seat)
}

func (q *queue) append(e *encoder) {
	e.numbers(int64(len(q.waiting)))
	for _, w := range q.waiting {
		e.stamp(w.stamp)
		e.numbers(int64(w.asked), int64(w.got), int64(w.share.Take), int64(w.share.Of))
		if q.votes && q.hasGuests() {
			e.numbers(int64(w.since), int64(w.told))
			e.flags(w.early)
		}
	}
	e.numbers(int64(len(q.served)))
	for _, s := range q.served {
		e.stamp(s)
	}
}

func (v *voter) append(e *encoder) {
	e.stamp(v.vote.term)
	e.numbers(int64(v.vote.ballot), int64(v.vote.ceiling), int64(v.vote.expiry), int64(v.vote.owner), int64(v.base))
	e.flags(v.vote.inquired, v.vote.renewed, v.latest.alone)
	e.stamp(v.latest.term)
	e.stamp(v.claim.term)
	e.numbers(int64(v.latest.number), int64(v.claim.number), int64(v.claim.from), int64(v.claim.asked), int64(v.claim.got))
	e.numbers(int64(v.vote.move), int64(v.claim.move), int64(v.vote.took))
	v.ledger.append(e)
	d := &v.ledger.denied
	e.numbers(int64(d.ballot), int64(d.number), int64(len(d.sharers)))
	for _, n := range d.sharers {
		e.numbers(int64(n))
	}
}

func (c *candidate) append(e *encoder) {
	e.stamp(c.own)
	e.stamp(c.won)
	e.flags(c.first, c.told, c.fresh)
	if c.passed != 0 && !c.voters.contains(c.heir) {
		e.numbers(int64(c.heir))
	} else {
		e.numbers(-1)
	}
	e.numbers(int64(c.refresh), int64(c.wants.Take), int64(c.wants.Of), int64(len(c.ballots)), int64(len(c.joined)))
	for _, b := range c.ballots {
		e.numbers(int64(b.offer), int64(b.ceiling), int64(b.deadline))
		if b.memo != nil {
			e.numbers(int64(b.memo.Kind))
			e.memo(b.memo.Memo)
		}
		e.flags()
	}
	for _, j := range c.joined {
		e.stamp(j.stamp)
		e.numbers(int64(j.share.Take), int64(j.share.Of))
	}
	c.sharers.append(e)
}

func (o *owner) append(e *encoder) {
	e.flags(o.owns, o.inside, o.entered, o.reminded)
	e.numbers(int64(o.seen), int64(o.keep))
	if !o.owns {
		return
	}
	e.stamp(o.term)
	e.numbers(int64(o.number), int64(o.ceiling), int64(o.deadline), int64(o.rest), int64(o.asked), int64(o.patience))
	for _, s := range o.support {
		e.numbers(int64(s.ceiling), int64(s.deadline), int64(s.asked), int64(s.got), int64(s.kept), int64(s.vouched))
		e.stamp(s.eldest)
	}
	o.room.append(e)
	o.memo.append(e)
	e.member(o.seat)
	e.numbers(int64(o.joins))
}

func (r *register) append(e *encoder) {
	e.memo(r.value)
	e.flags(r.reads, r.writes, r.draft != nil, r.last != nil)
	e.numbers(int64(r.state), int64(r.due))
	if r.draft != nil {
		e.text(*r.draft)
	}
	for _, s := range r.said {
		e.numbers(int64(s.Kind))
		e.memo(s.Memo)
	}
	if r.last != nil {
		e.memo(r.last.value)
		e.numbers(int64(r.last.state))
	}
}

func (l sharerList) append(e *encoder) {
	e.numbers(int64(len(l)))
	for i := range l {
		s := &l[i]
		e.numbers(int64(s.Number), int64(s.Incarnation), int64(s.Share.Take), int64(s.Share.Of), int64(s.Until), int64(len(s.denied)))
		e.text(string(s.Peer))
		e.flags(s.called)
		for _, until := range s.denied {
			e.numbers(int64(until))
		}
	}
}

func (s *stay) append(e *encoder) {
	e.stamp(s.term)
	e.numbers(int64(s.number), int64(s.share.Take), int64(s.share.Of), int64(s.deadline), int64(s.asked), int64(len(s.callers)))
	for _, c := range s.callers {
		e.numbers(int64(c))
	}
	for _, g := range s.granted {
		e.numbers(int64(g))
	}
	e.member(s.seat)
	e.flags(s.memo != nil, s.reads)
	if s.memo != nil {
		e.memo(*s.memo)
	}
}

// encoder appends to itself.
type encoder []byte

func (e *encoder) numbers(list ...int64) {
	for _, n := range list {
		*e = binary.AppendVarint(*e, n)
	}
}

func (e *encoder) memo(m algo.Memo) {
	e.numbers(int64(m.Number))
	e.text(m.Text)
}

func (e *encoder) ticket(t algo.Ticket) {
	e.stamp(t.Term)
	e.numbers(int64(t.Number), int64(t.Share.Take), int64(t.Share.Of), int64(t.Key), int64(t.Move))
}

// member encodes a member of a bundle, which may be nil.
func (e *encoder) member(m *msg.Member) {
	if e.flags(m != nil); m == nil {
		return
	}
	e.text(m.Lock)
	e.stamp(m.Term)
	e.ticket(m.Ticket)
	e.numbers(int64(m.Serial), int64(m.Number), int64(m.Share.Take), int64(m.Share.Of))
}

func (e *encoder) text(s string) {
	*e = append(binary.AppendUvarint(*e, uint64(len(s))), s...)
}

func (e *encoder) stamp(s algo.Stamp) {
	e.numbers(int64(s.Time), int64(s.Incarnation))
	e.text(string(s.Peer))
}

func (e *encoder) flags(list ...bool) {
	var b uint64
	for i, f := range list {
		if f {
			b |= 1 << i
		}
	}
	*e = binary.AppendUvarint(*e, b)
}
