package site

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
)

// Queue is what a peer knows about the requests for one lock (rule 17). Its size depends on the
// number of waiters, not on that of the cluster.
type Queue struct {
	site    *Site
	Waiting []Waiter // each peer's latest, sorted by stamp; this peer's own among them
	Served  msg.Served
}

// Waiter is a REQUEST as it arrived.
type Waiter struct {
	Peer    int
	Stamp   algo.Stamp // zero if there is none
	Share   algo.Share
	Callers uint32 // how many an ADMIT may let in
	Receipt

	// A voter needs these to tell guests who is next in line.
	Since algo.Instant // when the request first came
	Told  int          // the index of the guest to which it was passed on since it last came, plus one
	Early bool         // BEHIND was sent for it, and has not been answered.
}

// Message returns the request as it came.
func (w Waiter) Message() msg.Request {
	return msg.Request{Stamp: w.Stamp, Now: w.Asked, Share: w.Share, Callers: w.Callers}
}

// Find returns the position of a peer's request in Waiting, or -1.
func (q *Queue) Find(i int) int {
	for k := range q.Waiting {
		if q.Waiting[k].Peer == i {
			return k
		}
	}
	return -1
}

// Of returns the request of peer i. It is zero if there is none.
func (q *Queue) Of(i int) Waiter {
	if k := q.Find(i); k >= 0 {
		return q.Waiting[k]
	}
	return Waiter{}
}

// Add queues a request, or refreshes it. It reports false if the request is not the
// sender's own, or has ended.
func (q *Queue) Add(from int, m msg.Request) bool {
	if m.Stamp.Peer != q.site.Names[from] || m.Stamp.Incarnation != q.site.Peers[from].Incarnation || q.IsServed(m.Stamp) {
		return false
	}
	since := q.site.Now
	if old := q.Of(from); old.Stamp == m.Stamp {
		since = old.Since
	}
	q.Remove(from)
	k, _ := slices.BinarySearchFunc(q.Waiting, m.Stamp, func(w Waiter, s algo.Stamp) int { return w.Stamp.Compare(s) })
	q.Waiting = slices.Insert(q.Waiting, k, Waiter{
		Peer: from, Stamp: m.Stamp, Share: m.Share, Callers: m.Callers, Receipt: Receipt{Asked: m.Now, Got: q.site.Now}, Since: since,
	})
	return true
}

// Remove forgets a peer's request until its next refresh.
func (q *Queue) Remove(i int) {
	if k := q.Find(i); k >= 0 {
		q.Waiting = slices.Delete(q.Waiting, k, k+1)
	}
}

// Expire forgets the requests that were not refreshed for a TTL.
func (q *Queue) Expire() {
	for k := len(q.Waiting) - 1; k >= 0; k-- {
		if q.Waiting[k].Got.Add(q.site.TTL) <= q.site.Now {
			q.Waiting = slices.Delete(q.Waiting, k, k+1)
		}
	}
}

// Empty reports whether no request is known.
func (q *Queue) Empty() bool { return len(q.Waiting) == 0 }

// Lowest returns the peer whose request is first, or -1. A request counts only while an answer
// would reach its peer, which would otherwise be chosen again and again, and cost a TTL each time.
// Nor does it count while its guest has yet to answer BEHIND, since it may get another stamp (rule
// 56).
func (q *Queue) Lowest() int { return q.LowestBut(-1) }

// LowestBut is Lowest without the request of one peer.
func (q *Queue) LowestBut(one int) int {
	for k := range q.Waiting {
		if w := &q.Waiting[k]; q.site.Reaches(w.Peer) && !w.Early && w.Peer != one {
			return w.Peer
		}
	}
	return -1
}

// Precedes reports whether a stamp is lower than the request of peer i. Every stamp is if
// i is -1.
func (q *Queue) Precedes(s algo.Stamp, i int) bool {
	return i < 0 || s.Compare(q.Of(i).Stamp) < 0
}

// Later reports whether s is a later request than t of the same peer.
func Later(s, t algo.Stamp) bool {
	return s.Incarnation > t.Incarnation || s.Incarnation == t.Incarnation && s.Time > t.Time
}

// IsServed reports whether a request is known to have ended.
func (q *Queue) IsServed(s algo.Stamp) bool {
	i, found := q.servedAt(s.Peer)
	return found && !Later(s, q.Served[i])
}

// Remembers reports whether a request of that peer is among those that were served.
func (q *Queue) Remembers(name algo.PeerName) bool {
	_, found := q.servedAt(name)
	return found
}

func (q *Queue) servedAt(name algo.PeerName) (int, bool) {
	return slices.BinarySearchFunc(q.Served, name, func(s algo.Stamp, n algo.PeerName) int { return cmp.Compare(s.Peer, n) })
}

// maxServed bounds the list of requests that have ended, which travels with the token. One that is
// missing from it costs at most a needless handoff.
const maxServed = 128

// Serve marks requests as ended, and forgets them. A guest also notes those of peers that it has
// not met, since voters may have passed them on.
func (q *Queue) Serve(ended ...algo.Stamp) {
	copied := false
	for _, s := range ended {
		peer := q.site.Index(s.Peer)
		if peer < 0 && q.site.Votes || q.IsServed(s) || peer >= 0 && q.site.Reaches(peer) && s.Incarnation > q.site.Peers[peer].Incarnation {
			continue
		}
		if !copied {
			q.Served, copied = slices.Clone(q.Served), true // Messages share it.
		}
		if i, found := q.servedAt(s.Peer); found {
			q.Served[i] = s
		} else {
			q.Served = slices.Insert(q.Served, i, s)
		}
		if !Later(q.Of(peer).Stamp, s) {
			q.Remove(peer)
		}
	}
	for len(q.Served) > maxServed {
		k := slices.Index(q.Served, slices.MinFunc(q.Served, algo.Stamp.Compare))
		q.Served = slices.Delete(q.Served, k, k+1)
	}
}

// DropServed forgets which request of a departed peer has ended. If the peer comes back,
// its link brings its next one.
func (q *Queue) DropServed(name algo.PeerName) {
	if i, found := q.servedAt(name); found {
		q.Served = slices.Delete(slices.Clone(q.Served), i, i+1) // Messages share it.
	}
}

// SetAlarm asks for a step when a request expires.
func (q *Queue) SetAlarm(a *Alarm) {
	for k := range q.Waiting {
		a.Set(q.Waiting[k].Got.Add(q.site.TTL))
	}
}

// Check tests that every waiting request is of a present incarnation, and has not been served.
func (q *Queue) Check() error {
	for _, w := range q.Waiting {
		if s := w.Stamp; s.Peer != q.site.Names[w.Peer] || s.Incarnation != q.site.Peers[w.Peer].Incarnation || q.IsServed(s) {
			return fmt.Errorf("invariant 5: %v is said to wait", s)
		}
	}
	return nil
}

// Append encodes the queue.
func (q *Queue) Append(e *Encoder) {
	e.Numbers(int64(len(q.Waiting)))
	for _, w := range q.Waiting {
		e.Stamp(w.Stamp)
		e.Numbers(int64(w.Asked), int64(w.Got), int64(w.Share.Take), int64(w.Share.Of), int64(w.Callers))
		if q.site.Votes && q.site.HasGuests() {
			e.Numbers(int64(w.Since), int64(w.Told))
			e.Flags(w.Early)
		}
	}
	e.Numbers(int64(len(q.Served)))
	for _, s := range q.Served {
		e.Stamp(s)
	}
}
