package relay

import (
	"cmp"
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
)

// queue is what a peer knows about the requests for one lock (rule 17). Its size depends on
// the number of waiters, not on that of the cluster.
type queue struct {
	*Process
	waiting []request // each peer's latest, sorted by stamp; this peer's own among them
	served  msg.Served
}

// request is a REQUEST as it arrived.
type request struct {
	peer  int
	stamp algo.Stamp // zero: none
	share algo.Share
	receipt
	seat
}

// message returns the request as it came.
func (w request) message() msg.Request {
	return msg.Request{Stamp: w.stamp, Now: w.asked, Share: w.share}
}

// find returns the place of a peer's request in waiting, or -1.
func (q *queue) find(i int) int {
	for k := range q.waiting {
		if q.waiting[k].peer == i {
			return k
		}
	}
	return -1
}

// of returns the request of peer i. It is zero if there is none.
func (q *queue) of(i int) request {
	if k := q.find(i); k >= 0 {
		return q.waiting[k]
	}
	return request{}
}

// add queues a request, or refreshes it. It reports false if the request is not the
// sender's own, or has ended.
func (q *queue) add(from int, m msg.Request) bool {
	if m.Stamp.Peer != q.names[from] || m.Stamp.Incarnation != q.peers[from].incarnation || q.isServed(m.Stamp) {
		return false
	}
	since := q.now
	if old := q.of(from); old.stamp == m.Stamp {
		since = old.since
	}
	q.remove(from)
	k, _ := slices.BinarySearchFunc(q.waiting, m.Stamp, func(w request, s algo.Stamp) int { return w.stamp.Compare(s) })
	q.waiting = slices.Insert(q.waiting, k, request{
		peer: from, stamp: m.Stamp, share: m.Share, receipt: receipt{asked: m.Now, got: q.now}, seat: seat{since: since},
	})
	return true
}

// remove forgets a peer's request until its next refresh.
func (q *queue) remove(i int) {
	if k := q.find(i); k >= 0 {
		q.waiting = slices.Delete(q.waiting, k, k+1)
	}
}

// expire forgets the requests that were not refreshed for a TTL.
func (q *queue) expire() {
	for k := len(q.waiting) - 1; k >= 0; k-- {
		if q.waiting[k].got.Add(q.ttl) <= q.now {
			q.waiting = slices.Delete(q.waiting, k, k+1)
		}
	}
}

func (q *queue) empty() bool { return len(q.waiting) == 0 }

// lowest returns the peer whose request is first, or -1. A request counts only while an
// answer would reach its peer, and not while its guest has yet to answer BEHIND (rule 56).
func (q *queue) lowest() int { return q.lowestBut(-1) }

// lowestBut leaves one peer out.
func (q *queue) lowestBut(one int) int {
	for k := range q.waiting {
		if w := &q.waiting[k]; q.reaches(w.peer) && !w.early && w.peer != one {
			return w.peer
		}
	}
	return -1
}

// precedes reports whether a stamp is lower than the request of peer i. Every stamp is if
// i is -1.
func (q *queue) precedes(s algo.Stamp, i int) bool {
	return i < 0 || s.Compare(q.of(i).stamp) < 0
}

// later says that s is a later request than t of the same peer (section 3).
func later(s, t algo.Stamp) bool {
	return s.Incarnation > t.Incarnation || s.Incarnation == t.Incarnation && s.Time > t.Time
}

func (q *queue) isServed(s algo.Stamp) bool {
	i, found := q.servedAt(s.Peer)
	return found && !later(s, q.served[i])
}

func (q *queue) servedAt(name algo.PeerName) (int, bool) {
	return slices.BinarySearchFunc(q.served, name, func(s algo.Stamp, n algo.PeerName) int { return cmp.Compare(s.Peer, n) })
}

// maxServed bounds the list of requests that have ended, which travels with the token. One that is
// missing from it costs at most a needless handoff.
const maxServed = 128

// serve marks requests as ended, and forgets them. A guest also notes those of peers that it has
// not met, since voters may have passed them on.
func (q *queue) serve(ended ...algo.Stamp) {
	copied := false
	for _, s := range ended {
		peer := q.index(s.Peer)
		if peer < 0 && q.votes || q.isServed(s) || peer >= 0 && q.reaches(peer) && s.Incarnation > q.peers[peer].incarnation {
			continue
		}
		if !copied {
			q.served, copied = slices.Clone(q.served), true // Messages share it.
		}
		if i, found := q.servedAt(s.Peer); found {
			q.served[i] = s
		} else {
			q.served = slices.Insert(q.served, i, s)
		}
		if !later(q.of(peer).stamp, s) {
			q.remove(peer)
		}
	}
	for len(q.served) > maxServed {
		k := slices.Index(q.served, slices.MinFunc(q.served, algo.Stamp.Compare))
		q.served = slices.Delete(q.served, k, k+1)
	}
}

// dropServed forgets which request of a departed peer has ended. If the peer comes back,
// its link brings its next one.
func (q *queue) dropServed(name algo.PeerName) {
	if i, found := q.servedAt(name); found {
		q.served = slices.Delete(slices.Clone(q.served), i, i+1) // Messages share it.
	}
}

func (q *queue) setAlarm(a *alarm) {
	for k := range q.waiting {
		a.set(q.waiting[k].got.Add(q.ttl))
	}
}
