package relay

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"github.com/conchlock/conch/algo"
)

// Clone implements algo.Process.
func (p *Process) Clone() algo.Process {
	c := *p
	c.peers = slices.Clone(p.peers)
	c.locks = make(map[string]*lock, len(p.locks))
	c.wakes = make(wakes, len(p.wakes))
	c.memos.list = slices.Clone(p.memos.list)
	for name, l := range p.locks {
		m := *l
		m.Process = &c
		m.waiting = slices.Clone(l.waiting)
		m.ballots = slices.Clone(l.ballots)
		m.support = slices.Clone(l.support)
		m.memo = l.memo.clone()
		m.shares = l.shares.clone()
		c.locks[name] = &m
		if m.place >= 0 {
			c.wakes[m.place] = &m
		}
	}
	return &c
}

// AppendState implements algo.Process.
func (p *Process) AppendState(dst []byte) []byte {
	e := encoder(dst)
	e.numbers(int64(p.incarnation), int64(p.abstains), int64(p.floor), int64(p.folded), int64(p.ballot))
	e.flags(p.stopped, p.blank, p.asks, p.again, p.ends)
	for _, m := range p.memos.list {
		e.text(m.Lock)
		e.memo(m.Memo)
	}
	e.text("")
	for i, o := range p.peers {
		if p.open {
			e.text(string(p.names[i]))
		}
		e.numbers(int64(o.incarnation))
		e.flags(o.up, o.stranger, o.forgets, o.asked, o.owed)
		e.numbers(int64(o.said))
		for _, life := range o.newborn {
			e.text(string(life.Peer))
			e.numbers(int64(life.Incarnation))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.locks)) {
		e.text(name)
		p.locks[name].append(&e)
	}
	return e
}

// append encodes a lock.
func (l *lock) append(e *encoder) {
	for _, w := range l.waiting {
		e.stamp(w.stamp)
		e.numbers(int64(w.asked), int64(w.got))
	}
	e.numbers(int64(len(l.served)))
	for _, s := range l.served {
		e.stamp(s)
	}
	e.numbers(int64(l.keep))

	v, c := &l.vote, &l.claim
	e.stamp(v.term)
	e.numbers(int64(v.ballot), int64(v.ceiling), int64(v.expiry), int64(v.owner), int64(l.base))
	e.flags(v.inquired, v.renewed)
	e.stamp(l.latest.term)
	e.numbers(int64(l.latest.number))
	e.stamp(c.term)
	e.numbers(int64(c.number), int64(c.from), int64(c.asked), int64(c.got))

	e.stamp(l.own)
	e.stamp(l.won)
	e.numbers(int64(l.refresh), int64(len(l.ballots)))
	for _, b := range l.ballots {
		e.numbers(int64(b.offer), int64(b.ceiling), int64(b.deadline))
		if b.memo != nil {
			e.numbers(int64(b.memo.Kind))
			e.memo(b.memo.Memo)
		}
		e.flags()
	}

	l.shares.append(e)
	e.flags(l.owns, l.inside, l.entered, l.first, l.told, l.alone)
	e.numbers(int64(l.seen))
	if !l.owns {
		return
	}
	e.stamp(l.term)
	e.numbers(int64(l.number), int64(l.ceiling), int64(l.deadline), int64(l.rest), int64(l.owner.asked))
	for _, s := range l.support {
		e.numbers(int64(s.ceiling), int64(s.deadline), int64(s.asked), int64(s.got))
		e.stamp(s.eldest)
	}
	l.memo.append(e)
}

// append encodes what an owner knows of the memo.
func (r *register) append(e *encoder) {
	e.flags(r != nil)
	if r == nil {
		return
	}
	e.memo(r.Memo)
	e.flags(r.known, r.confirmed, r.reads, r.writes, r.draft != nil)
	e.numbers(int64(r.asked))
	if r.draft != nil {
		e.text(*r.draft)
	}
	for _, s := range r.said {
		e.numbers(int64(s.Kind))
		e.memo(s.Memo)
	}
	r.last.append(e)
}

// clone returns a copy. Nobody changes what is in last.
func (r *register) clone() *register {
	if r == nil {
		return nil
	}
	c := *r
	c.said = slices.Clone(r.said)
	return &c
}

// append encodes what is known of a shared lock.
func (s *shares) append(e *encoder) {
	e.flags(s != nil)
	if s == nil {
		return
	}
	e.numbers(int64(s.wants.Take), int64(s.wants.Of))
	for _, list := range [...][]sharer{s.told, s.inside, s.known} {
		e.numbers(int64(len(list)))
		for i := range list {
			o := &list[i]
			e.numbers(int64(o.Number), int64(o.Incarnation), int64(o.Share.Take), int64(o.Share.Of), int64(o.Until), int64(len(o.denied)))
			e.text(string(o.Peer))
			e.flags(o.called)
			for _, until := range o.denied {
				e.numbers(int64(until))
			}
		}
	}
	e.numbers(int64(len(s.joined)), int64(len(s.asked)))
	for _, j := range s.joined {
		e.stamp(j.stamp)
		e.numbers(int64(j.share.Take), int64(j.share.Of))
	}
	for _, a := range s.asked {
		e.numbers(int64(a.Take), int64(a.Of))
	}
	e.numbers(int64(s.denied.ballot), int64(s.denied.number), int64(len(s.denied.sharers)))
	for _, n := range s.denied.sharers {
		e.numbers(int64(n))
	}
	e.numbers(int64(len(s.own)))
	for i := range s.own {
		s.own[i].append(e)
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
	e.flags(s.memo != nil)
	if s.memo != nil {
		e.memo(*s.memo)
	}
}

// clone returns a copy. What is replaced, but never changed, is shared.
func (s *shares) clone() *shares {
	if s == nil {
		return nil
	}
	c := *s
	c.told, c.inside, c.known, c.own = slices.Clone(s.told), slices.Clone(s.inside), slices.Clone(s.known), slices.Clone(s.own)
	c.joined, c.asked = slices.Clone(s.joined), slices.Clone(s.asked)
	for i := range c.own {
		c.own[i].granted = slices.Clone(c.own[i].granted)
	}
	return &c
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

func (e *encoder) text(s string) {
	*e = append(binary.AppendUvarint(*e, uint64(len(s))), s...)
}

func (e *encoder) stamp(s algo.Stamp) {
	e.numbers(int64(s.Time), int64(s.Incarnation))
	e.text(string(s.Peer))
}

func (e *encoder) flags(list ...bool) {
	var b byte
	for i, f := range list {
		if f {
			b |= 1 << i
		}
	}
	*e = append(*e, b)
}

// Check implements algo.Process: it tests the invariants of Process.
func (p *Process) Check() error {
	for _, l := range p.sorted() {
		if err := l.check(); err != nil {
			return fmt.Errorf("%s, lock %q: %w", p.self, l.name, err)
		}
	}
	return nil
}

func (l *lock) check() error {
	switch {
	case l.idle() && l.wake > l.now: // else it is about to be
		return fmt.Errorf("invariant 1: it could be forgotten")
	case l.vote.ceiling > l.floor:
		return fmt.Errorf("invariant 2: it confirms %d above the floor %d", l.vote.ceiling, l.floor)
	case l.inside && (!l.owns || l.number > l.ceiling):
		return fmt.Errorf("invariant 3: inside with number %d, confirmed to %d, owner %t", l.number, l.ceiling, l.owns)
	case !l.own.IsZero() && l.inside:
		return fmt.Errorf("invariant 4: inside with the whole lock, and asking")
	case l.inside && l.shares != nil && len(l.shares.own)+len(l.shares.inside) > 0:
		return fmt.Errorf("invariant 6: inside with the whole lock, beside others")
	case !l.own.IsZero() && !(l.mayAnswer(l.own) || l.own == l.won && l.owns && l.first):
		return fmt.Errorf("invariant 4: asks with %v, after %v won", l.own, l.won)
	}
	for i, w := range l.waiting {
		if s := w.stamp; !s.IsZero() && (s.Peer != l.names[i] || s.Incarnation != l.peers[i].incarnation || l.isServed(s)) {
			return fmt.Errorf("invariant 5: %v is said to wait", s)
		}
	}
	return nil
}

// Seen is a process at one moment of its own clock.
type Seen = algo.Seen

// CheckTogether tests what makes relay safe (docs/algorithms/relay.md, section
// 7), over all peers at one moment: at most one of them believes in a token
// (I2), and a majority of voters supports its term (I3) or abstains.
func CheckTogether(peers []Seen, messages []algo.InFlight) error {
	for i := range peers {
		p := peers[i].Process.(*Process)
		for name, l := range p.locks {
			if err := l.checkListed(peers[i].Now, peers); err != nil {
				return err
			}
			if !l.owns || peers[i].Now >= l.deadline {
				continue
			}
			if err := l.checkAlone(i, name, peers); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkListed checks that whoever believes in a token knows of each hold of this peer that
// shares the lock (I6).
func (l *lock) checkListed(now algo.Instant, peers []Seen) error {
	if l.shares == nil {
		return nil
	}
	for i := range l.shares.own {
		s := &l.shares.own[i]
		if now >= s.deadline {
			continue
		}
		for j := range peers {
			o := peers[j].Process.(*Process).locks[l.name]
			if o == nil || !o.owns || peers[j].Now >= o.deadline {
				continue
			}
			if known := o.shares != nil; known {
				if _, known = find(o.shares.inside, s.number); known {
					continue
				}
			}
			return fmt.Errorf("I6: %s is inside with token %d, and %s, which has the token of %v, does not know", l.self, s.number, o.self, o.term)
		}
	}
	return nil
}

func (l *lock) checkAlone(self int, name string, peers []Seen) error {
	support := 0
	for j := range peers {
		q, now := peers[j].Process.(*Process), peers[j].Now
		o := q.locks[name]
		if o != nil && j != self && o.owns && now < o.deadline {
			return fmt.Errorf("I2: %s believes in a token of %v and %s in one of %v", l.self, l.term, o.self, o.term)
		}
		if q.votes && (now < q.abstains || o != nil && o.vote.term == l.term && now < o.vote.expiry) {
			support++
		}
	}
	if support < l.quorum {
		return fmt.Errorf("I3: %s believes in its token of %v, and only %d of %d voters support it", l.self, l.term, support, len(l.voters))
	}
	return nil
}
