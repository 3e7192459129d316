package site

import (
	"cmp"
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
)

// All sharers of a lock are named in one message. So there are at most MaxInside of them,
// and a voter remembers at most MaxKnown, including those that have left without a word.
const (
	MaxInside = algo.MaxSharers
	MaxKnown  = 2000
)

// Sharer is a holder that shares the lock, as an owner or a voter knows it.
type Sharer struct {
	algo.Sharer

	// Only an owner sets these.
	Admitted algo.Stamp // the request for which this owner has sent ADMIT, if any
	Called   bool       // It was asked to say when it leaves.
	// Denied says for each voter until when it refuses to let the sharer stay, if it was asked after
	// Until and has said that the sharer is out. It is never changed, but replaced.
	Denied []algo.Instant
}

// Report returns the sharer as a message names it.
func (s *Sharer) Report(now algo.Instant) msg.Sharer {
	return msg.Sharer{Number: s.Number, Peer: s.Peer, Incarnation: s.Incarnation, Share: s.Share, Left: max(0, s.Until.Sub(now))}
}

// Sharers is a list of sharers, sorted by number.
type Sharers []Sharer

func (l Sharers) search(number algo.Token) (int, bool) {
	return slices.BinarySearchFunc(l, number, func(s Sharer, n algo.Token) int { return cmp.Compare(s.Number, n) })
}

// Find returns the sharer with that number, or nil.
func (l Sharers) Find(number algo.Token) *Sharer {
	if i, found := l.search(number); found {
		return &l[i]
	}
	return nil
}

// Put adds a sharer, or extends its time and notes the peer that has it now. Denials from
// before an extension no longer count.
func (l *Sharers) Put(s algo.Sharer) {
	i, found := l.search(s.Number)
	if !found {
		*l = slices.Insert(*l, i, Sharer{Sharer: s})
	} else if old := &(*l)[i]; s.Until > old.Until {
		old.Called = old.Called && old.Peer == s.Peer && old.Incarnation == s.Incarnation
		old.Peer, old.Incarnation, old.Until, old.Denied = s.Peer, s.Incarnation, s.Until, nil
	}
}

// Remove removes a sharer, if it is listed.
func (l *Sharers) Remove(number algo.Token) {
	if i, found := l.search(number); found {
		*l = slices.Delete(*l, i, i+1)
	}
}

// Merge adds the sharers of a message. The time that they have left is counted from now,
// by a clock that may be slow: so it ends late, but never early (rule 34). No lease is longer
// than a TTL, so quick handoffs do not add these allowances up.
func (l *Sharers) Merge(at *Lock, said ...msg.Sharer) {
	for _, s := range said {
		if at.HasDeparted(s.Peer, s.Incarnation, s.Number) { // The message is older than that peer's FAREWELL (rule 54).
			continue
		}
		left := min(max(0, s.Left), at.Longest())
		until := at.Now.Add(left + at.Slack(left))
		l.Put(algo.Sharer{Number: s.Number, Peer: s.Peer, Incarnation: s.Incarnation, Share: s.Share, Until: until})
	}
}

// Report returns the list as a message carries it.
func (l Sharers) Report(now algo.Instant) (said []msg.Sharer) {
	for i := range l {
		said = append(said, l[i].Report(now))
	}
	return said
}

// SetAlarm asks for a step when a sharer has no time left.
func (l Sharers) SetAlarm(a *Alarm) {
	for i := range l {
		a.SetLease(l[i].Until)
	}
}

// Append encodes the list.
func (l Sharers) Append(e *Encoder) {
	e.Numbers(int64(len(l)))
	for i := range l {
		s := &l[i]
		e.Numbers(int64(s.Number), int64(s.Incarnation), int64(s.Share.Take), int64(s.Share.Of), int64(s.Until), int64(len(s.Denied)))
		e.Text(string(s.Peer))
		e.Stamp(s.Admitted)
		e.Flags(s.Called)
		for _, until := range s.Denied {
			e.Numbers(int64(until))
		}
	}
}

// departed is a FAREWELL as it arrived.
type departed struct {
	msg.Life
	said  msg.Farewell
	until algo.Instant // It is kept at least until then, when its sharers have no time left.
}

// NoteFarewell remembers a FAREWELL for HasDeparted. An older message that is still on its way may
// name the sender's sharers, and Merge must not list them again (rule 54).
func (s *Site) NoteFarewell(from int, m msg.Farewell) {
	kept := slices.DeleteFunc(slices.Clone(s.departed), func(d departed) bool { return d.until <= s.Now })
	s.departed = append(kept, departed{s.LifeOf(from), m, s.Now.Add(2 * s.Longest())})
}

// HasDeparted reports whether a FAREWELL has said that a sharer of this lock is out.
func (l *Lock) HasDeparted(peer algo.PeerName, incarnation algo.Incarnation, number algo.Token) bool {
	return slices.ContainsFunc(l.departed, func(d departed) bool {
		return d.Life == msg.Life{Peer: peer, Incarnation: incarnation} && d.said.Vouches(l.Name, number)
	})
}

// RemoveDeparted removes the sharers that a FAREWELL says are out, and reports whether there
// were any.
func (l *Sharers) RemoveDeparted(at *Lock) bool {
	before := len(*l)
	*l = slices.DeleteFunc(*l, func(s Sharer) bool { return at.HasDeparted(s.Peer, s.Incarnation, s.Number) })
	return len(*l) < before
}
