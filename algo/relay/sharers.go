package relay

import (
	"cmp"
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
)

// All sharers of a lock are named in one message. So there are at most maxInside of them,
// and a voter remembers at most maxKnown, including those that have left without a word.
const (
	maxInside = algo.MaxSharers
	maxKnown  = 2000
)

// sharer is a holder that shares the lock, as an owner or a voter knows it.
type sharer struct {
	algo.Sharer
	called bool // an owner's: it was asked to say when it leaves
	// denied is an owner's, by peer: until when a voter that was asked after Until, and has said
	// that it is out, lets it stay no more. It is never changed, but replaced.
	denied []algo.Instant
}

// report returns the sharer as a message names it.
func (s *sharer) report(now algo.Instant) msg.Sharer {
	return msg.Sharer{Number: s.Number, Peer: s.Peer, Incarnation: s.Incarnation, Share: s.Share, Left: max(0, s.Until.Sub(now))}
}

// sharerList is a list of sharers, sorted by number.
type sharerList []sharer

func (l sharerList) search(number algo.Token) (int, bool) {
	return slices.BinarySearchFunc(l, number, func(s sharer, n algo.Token) int { return cmp.Compare(s.Number, n) })
}

// find returns the sharer with that number, or nil.
func (l sharerList) find(number algo.Token) *sharer {
	if i, found := l.search(number); found {
		return &l[i]
	}
	return nil
}

// put adds a sharer, or extends its time and notes the peer that has it now. Denials from
// before an extension are void.
func (l *sharerList) put(s algo.Sharer) {
	i, found := l.search(s.Number)
	if !found {
		*l = slices.Insert(*l, i, sharer{Sharer: s})
	} else if old := &(*l)[i]; s.Until > old.Until {
		old.called = old.called && old.Peer == s.Peer && old.Incarnation == s.Incarnation
		old.Peer, old.Incarnation, old.Until, old.denied = s.Peer, s.Incarnation, s.Until, nil
	}
}

func (l *sharerList) remove(number algo.Token) {
	if i, found := l.search(number); found {
		*l = slices.Delete(*l, i, i+1)
	}
}

// merge adds the sharers of a message. The time that they have left is counted from now,
// by a clock that may be slow: so it ends late, but never early (rule 34). No lease is longer
// than a TTL, so quick handoffs do not add these allowances up.
func (l *sharerList) merge(p *Process, said ...msg.Sharer) {
	for _, s := range said {
		if p.hasDeparted(s.Peer, s.Incarnation, s.Number) { // rule 54
			continue
		}
		left := min(max(0, s.Left), p.longest())
		until := p.now.Add(left + p.slack(left))
		l.put(algo.Sharer{Number: s.Number, Peer: s.Peer, Incarnation: s.Incarnation, Share: s.Share, Until: until})
	}
}

// report returns the list as a message carries it.
func (l sharerList) report(now algo.Instant) (said []msg.Sharer) {
	for i := range l {
		said = append(said, l[i].report(now))
	}
	return said
}

func (l sharerList) setAlarm(a *alarm) {
	for i := range l {
		a.setLease(l[i].Until)
	}
}
