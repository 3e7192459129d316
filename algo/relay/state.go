package relay

import (
	"maps"
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/site"
)

// Clone implements algo.Process.
func (p *Process) Clone() algo.Process {
	c := *p
	c.site, c.links, c.sources = p.site.Clone(), slices.Clone(p.links), slices.Clone(p.sources)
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
	site.Unshare(&m.site.Queue.Waiting)
	site.Unshare(&m.hearsay.list)
	site.Unshare(&m.voter.ledger.Sharers)
	site.Unshare(&m.candidate.ballots)
	site.Unshare(&m.candidate.joined)
	site.Unshare(&m.candidate.sharers)
	site.Unshare(&m.owner.support)
	site.Unshare(&m.owner.room.Sharers)
	site.Unshare(&m.owner.memo.said)
	site.Unshare(&m.stays.list)
	for i := range m.stays.list {
		site.Unshare(&m.stays.list[i].granted)
	}
	site.Unshare(&m.voter.stubs.list)
	site.Unshare(&m.tries.list)
	m.carrier.list = nil
	for _, old := range l.carrier.list {
		h := new(*old)
		h.carrier, h.memo.scope = &m.carrier, &m.scope
		site.Unshare(&h.checked)
		site.Unshare(&h.sure)
		site.Unshare(&h.granted)
		site.Unshare(&h.support)
		site.Unshare(&h.memo.said)
		m.carrier.list = append(m.carrier.list, h)
	}
	return m
}

// AppendState implements algo.Process.
func (p *Process) AppendState(dst []byte) []byte {
	e := site.Encoder(dst)
	p.site.Append(&e)
	e.Numbers(int64(p.abstains), int64(p.floor), int64(p.folded), int64(p.ballot), int64(p.doubted), int64(p.unknown), int64(p.outlived))
	e.Numbers(int64(p.dials.next), int64(p.dials.pause))
	e.Flags(p.behind, p.blank, p.damaged, p.asks, p.again, p.ends)
	if p.site.Config != nil {
		e.Numbers(int64(p.joins), int64(p.endsIn))
		e.Flags(p.fetched, p.wipes)
	}
	for _, m := range p.memos.list {
		e.Text(m.Lock)
		e.Memo(m.Memo)
	}
	e.Text("")
	e.Numbers(int64(p.erased), int64(p.round), int64(len(p.doomed)))
	for _, d := range p.doomed {
		e.Text(d.lock)
		e.Numbers(int64(d.number), int64(d.due))
	}
	for _, o := range p.sources {
		e.Flags(o.asked, o.owed, o.suspect)
		e.Numbers(int64(o.said), int64(o.probed))
	}
	e.Flags(p.shared)
	for _, l := range p.links {
		e.Numbers(int64(len(l.newborn)))
		for _, life := range l.newborn {
			e.Text(string(life.Peer))
			e.Numbers(int64(life.Incarnation))
		}
	}
	p.appendBundles(&e)
	for _, name := range slices.Sorted(maps.Keys(p.locks)) {
		e.Text(name)
		p.locks[name].append(&e)
	}
	return e
}

// append encodes a lock.
func (l *lock) append(e *site.Encoder) {
	e.Member(l.parked)
	l.site.Queue.Append(e)
	l.hearsay.append(e)
	l.voter.append(e)
	l.candidate.append(e)
	l.owner.append(e)
	l.tries.append(e)
	e.Numbers(int64(l.stays.doubt), int64(len(l.stays.list)))
	for i := range l.stays.list {
		l.stays.list[i].append(e)
	}
	e.Numbers(int64(len(l.carrier.list)), int64(len(l.voter.stubs.list)))
	for _, h := range l.carrier.list {
		h.append(e)
	}
	if m := l.voter.stubs.released; m != nil {
		e.Ticket(*m.Ticket)
		e.Numbers(int64(m.Number), int64(l.voter.stubs.passBy))
		for _, s := range m.Served {
			e.Stamp(s)
		}
	}
	for _, s := range l.voter.stubs.list {
		e.Ticket(s.Ticket)
		e.Text(string(s.Carrier))
		e.Numbers(int64(s.Incarnation), int64(s.Until))
		e.Flags(s.Void, s.Revoked)
	}
}

func (h *carried) append(e *site.Encoder) {
	e.Ticket(h.ticket)
	e.Flags(h.revoked, h.voided, h.hasTerm)
	e.Numbers(int64(h.phase), int64(h.since), int64(h.deadline), int64(h.due), int64(h.number), int64(h.ceiling))
	for _, v := range h.site.Voters {
		e.Flags(h.sure[v])
		e.Numbers(int64(h.checked[v]), int64(h.granted[v]), int64(h.support[v].ceiling), int64(h.support[v].deadline), int64(h.support[v].vouched))
	}
	h.memo.append(e)
	e.Member(h.seat)
}

func (v *voter) append(e *site.Encoder) {
	e.Stamp(v.vote.term)
	e.Numbers(int64(v.vote.ballot), int64(v.vote.ceiling), int64(v.vote.expiry), int64(v.vote.owner), int64(v.base))
	e.Flags(v.vote.inquired, v.vote.renewed, v.latest.alone)
	e.Stamp(v.latest.term)
	e.Stamp(v.claim.term)
	e.Numbers(int64(v.latest.number), int64(v.claim.number), int64(v.claim.from), int64(v.claim.Asked), int64(v.claim.Got))
	e.Numbers(int64(v.vote.move), int64(v.claim.move), int64(v.vote.took))
	v.ledger.Append(e)
	d := &v.ledger.denied
	e.Numbers(int64(d.ballot), int64(d.number), int64(len(d.sharers)))
	for _, n := range d.sharers {
		e.Numbers(int64(n))
	}
}

func (c *candidate) append(e *site.Encoder) {
	e.Stamp(c.own)
	e.Stamp(c.won)
	e.Flags(c.first, c.told, c.fresh)
	if c.passed != 0 && !c.site.Voters.Contains(c.heir) {
		e.Numbers(int64(c.heir))
	} else {
		e.Numbers(-1)
	}
	e.Numbers(int64(c.refresh), int64(c.wants.Take), int64(c.wants.Of), int64(len(c.ballots)), int64(len(c.joined)))
	for _, b := range c.ballots {
		e.Numbers(int64(b.offer), int64(b.ceiling), int64(b.deadline))
		if b.memo != nil {
			e.Numbers(int64(b.memo.Kind))
			e.Memo(b.memo.Memo)
		}
		e.Flags()
	}
	for _, j := range c.joined {
		e.Stamp(j.stamp)
		e.Numbers(int64(j.share.Take), int64(j.share.Of))
	}
	c.sharers.Append(e)
}

func (o *owner) append(e *site.Encoder) {
	e.Flags(o.owns, o.inside, o.entered, o.reminded)
	e.Numbers(int64(o.seen), int64(o.keep))
	if !o.owns {
		return
	}
	e.Stamp(o.term)
	e.Numbers(int64(o.number), int64(o.ceiling), int64(o.deadline), int64(o.rest), int64(o.asked), int64(o.patience))
	for _, s := range o.support {
		e.Numbers(int64(s.ceiling), int64(s.deadline), int64(s.Asked), int64(s.Got), int64(s.kept), int64(s.vouched))
		e.Stamp(s.eldest)
	}
	o.room.Append(e)
	o.memo.append(e)
	e.Member(o.seat)
	e.Numbers(int64(o.joins))
}

func (r *register) append(e *site.Encoder) {
	e.Memo(r.value)
	e.Flags(r.reads, r.writes, r.draft != nil, r.last != nil)
	e.Numbers(int64(r.state), int64(r.due))
	if r.draft != nil {
		e.Text(*r.draft)
	}
	for _, s := range r.said {
		e.Numbers(int64(s.Kind))
		e.Memo(s.Memo)
	}
	if r.last != nil {
		e.Memo(r.last.value)
		e.Numbers(int64(r.last.state))
	}
}

func (s *stay) append(e *site.Encoder) {
	e.Stamp(s.term)
	e.Numbers(int64(s.number), int64(s.share.Take), int64(s.share.Of), int64(s.deadline), int64(s.asked), int64(len(s.callers)))
	for _, c := range s.callers {
		e.Numbers(int64(c))
	}
	for _, g := range s.granted {
		e.Numbers(int64(g))
	}
	e.Member(s.seat)
	e.Flags(s.memo != nil, s.reads)
	if s.memo != nil {
		e.Memo(*s.memo)
	}
}
