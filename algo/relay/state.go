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
	c.common.Unshare(bundles{&c})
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

// clone returns a copy for another process.
func (l *lock) clone(p *Process) *lock {
	m := new(*l)
	m.process = p
	m.site.Connect(&p.site, m)
	site.Unshare(&m.site.Queue.Waiting)
	m.voter.Unshare(&m.site, &p.lender, &p.store)
	m.holder.Unshare(&m.site, &p.common, &m.voter)
	return m
}

// AppendState implements algo.Process.
func (p *Process) AppendState(dst []byte) []byte {
	e := site.Encoder(dst)
	p.site.Append(&e)
	p.lender.Append(&e)
	p.store.Append(&e)
	p.common.Append(&e)
	for _, l := range p.links {
		e.Flags(l.up, l.awaited)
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

func (l *lock) append(e *site.Encoder) {
	e.Member(l.parked)
	l.site.Queue.Append(e)
	l.voter.Append(e)
	l.holder.Append(e)
}
