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
	c.site, c.links = p.site.Clone(), slices.Clone(p.links)
	c.lender.Unshare(&c.site)
	c.store.Unshare(&c.site, &c.lender)
	c.locks = make(map[string]*lock, len(p.locks))
	c.wakes = make(wakes, len(p.wakes))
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
	m.voter.Unshare(&m.site, &p.lender, &p.store)
	site.Unshare(&m.site.Queue.Waiting)
	site.Unshare(&m.hearsay.list)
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
	p.lender.Append(&e)
	p.store.Append(&e)
	e.Numbers(int64(p.doubted), int64(p.outlived), int64(p.dials.next), int64(p.dials.pause))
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
	l.voter.Append(e)
	l.candidate.append(e)
	l.owner.append(e)
	l.tries.append(e)
	e.Numbers(int64(l.stays.doubt), int64(len(l.stays.list)))
	for i := range l.stays.list {
		l.stays.list[i].append(e)
	}
	e.Numbers(int64(len(l.carrier.list)))
	for _, h := range l.carrier.list {
		h.append(e)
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
