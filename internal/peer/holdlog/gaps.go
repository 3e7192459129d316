package holdlog

import (
	"cmp"
	"slices"
	"time"

	"github.com/conchlock/conch/view"
)

// This file finds in a peer's entries when it has not recorded all holds.

const (
	// crashTime is how far before its last entry a peer that has died may lack holds. It covers MinLength, and
	// the lines that a power cut can cost.
	crashTime = time.Minute
	// maxGaps bounds the gaps that have the same peer and reason.
	maxGaps = 100
)

// joinedThen is the reason of a gap that hides no hold, unless an earlier member had the same name. Peers compare it.
const joinedThen = "it joined then"

// run is what the entries say about one incarnation of the peer.
type run struct {
	first, last time.Time     // of its entries, by the clock as it was at the start of the run
	shift       time.Duration // by how much the clock was set during the run
	isOrdered   bool          // It is in reader.order.
	next        *run          // in reader.order

	stopped      bool
	contradicts  bool      // Its times contradict those of another run.
	damaged      bool      // A line that may be one of its own is damaged.
	droppedSince time.Time // zero if it has dropped no entry
}

// start and end are by the clock as it was last set in the run.
func (n *run) start() time.Time { return n.first.Add(n.shift) }
func (n *run) end() time.Time   { return n.last.Add(n.shift) }

// noteRun adds an entry to its run. Only the entries that are not routine put the runs in order.
func (r *reader) noteRun(e *Entry) {
	at := e.At.Add(-e.shift())
	n := r.runs[e.Run]
	if n == nil {
		n = &run{first: at}
		r.runs[e.Run] = n
	}
	n.first, n.last = earliest(n.first, at), latest(n.last, at)
	n.stopped = n.stopped || e.Event == stopped

	if !e.Routine && !n.isOrdered {
		if len(r.order) > 0 {
			r.order[len(r.order)-1].next = n
		}
		r.order, n.isOrdered = append(r.order, n), true
	}
	if !e.Routine || !n.isOrdered {
		n.shift = e.shift()
	}
}

func (r *reader) gap(peer string, from, to time.Time, reason string) {
	r.answer.Gaps = append(r.answer.Gaps, view.Gap{Peers: []string{peer}, From: from, To: to, Reason: reason})
}

// findBeginning reports the time before the files.
func (r *reader) findBeginning() {
	reason := "its history begins then"
	if r.beginsWithFirstStart() {
		reason = joinedThen
	}
	begins := r.completeSince(&r.main)
	r.gap(r.self, time.Time{}, begins, reason)

	if since := r.completeSince(&r.routine); since.After(begins) && !r.query.Leaders {
		r.answer.RoutineFrom = since
	}
}

// completeSince returns since when a series of files has all entries.
func (r *reader) completeSince(s *series) time.Time {
	if s.head.At.IsZero() {
		return r.answer.Now
	}
	return r.latestTime(&s.head, s.head.At)
}

// beginsWithFirstStart reports whether the files reach back to the first start of a member.
func (r *reader) beginsWithFirstStart() bool {
	m := r.marks
	return len(m) > 1 && m[0].Event == begun && m[0].At.Equal(r.main.head.At) && m[1].First
}

// findDamage reports the damaged lines of a series. Nothing says when their holds began.
func (r *reader) findDamage(s *series) {
	switch {
	case s.endsDamaged:
		r.gap(r.self, time.Time{}, time.Time{}, "the last line of its history is damaged")
	case !s.afterDamage.At.IsZero():
		r.gap(r.self, time.Time{}, r.latestTime(&s.afterDamage, s.afterDamage.At), "a line of its history is damaged")
	}
}

// findGaps reads from the marks when the peer has not recorded all holds, and which peers are gone.
func (r *reader) findGaps() {
	var previous Entry                 // the latest mark that shows whether the peer ran
	var peers []string                 // that the latest start has listed, and that were not removed since
	gone := make(map[string]time.Time) // A peer can leave many times, and its last time covers the others.
	for _, e := range r.marks {
		at := r.latestTime(&e, e.At)
		switch e.Event {
		case dropped:
			since, n := r.earliestTime(&e, e.Since), r.runs[e.Run]
			r.gap(r.self, since, at, "its disk was full or too slow")
			n.droppedSince = earliest(cmp.Or(n.droppedSince, since), since)
		case removed:
			gone[e.Peer] = at
			peers = slices.DeleteFunc(peers, func(p string) bool { return p == e.Peer })
		case started:
			r.compareRuns(&previous, &e)
			for _, p := range peers {
				if !slices.Contains(e.Peers, p) {
					gone[p] = at
				}
			}
			previous, peers = e, slices.Clone(e.Peers)
		case stopped:
			previous = e
		case begun: // The start of a run that has begun the oldest file may have been pushed out, or lost.
			if previous.Event == "" || !e.Follows {
				previous = e
			}
		}
	}

	for peer, at := range gone {
		r.gap(peer, time.Time{}, at, "it has left the cluster, and has taken its history along")
	}
}

// compareRuns finds the gap between a start and the mark before it.
func (r *reader) compareRuns(previous, start *Entry) {
	if previous.Event == "" || previous.Run == start.Run {
		return
	}
	to := r.latestTime(start, start.At)
	if previous.Event != stopped {
		r.gap(r.self, r.completeUntil(previous), to, "it died in that time, and may not have recorded its last holds")
	}
	if start.Run != previous.Run+1 {
		r.gap(r.self, r.runs[previous.Run].end(), to, "it may have run in that time without recording holds, as releases before 0.15 do")
	}
}

// completeUntil returns until when the history has all holds of an incarnation that has died. The argument is its
// earliest mark. A hold whose start was pushed out, dropped or damaged has no entry at all, however long it lasted.
func (r *reader) completeUntil(first *Entry) time.Time {
	n := r.runs[first.Run]
	if first.Event != started || n.damaged {
		return time.Time{}
	}
	until := n.end().Add(-crashTime)
	return earliest(until, cmp.Or(n.droppedSince, until))
}

// joinGaps joins the gaps that have the same peers and reason, and overlap. If more than maxGaps of them are
// left, it also joins the oldest.
func joinGaps(gaps []view.Gap) (list []view.Gap) {
	compareKinds := func(a, b view.Gap) int {
		return cmp.Or(slices.Compare(a.Peers, b.Peers), cmp.Compare(a.Reason, b.Reason))
	}
	gaps = slices.SortedFunc(slices.Values(gaps), func(a, b view.Gap) int { return cmp.Or(compareKinds(a, b), a.From.Compare(b.From)) })

	for len(gaps) > 0 {
		alike := []view.Gap{gaps[0]}
		for gaps = gaps[1:]; len(gaps) > 0 && compareKinds(gaps[0], alike[0]) == 0; gaps = gaps[1:] {
			switch g, last := gaps[0], &alike[len(alike)-1]; {
			case last.To.IsZero():
			case g.From.After(last.To):
				alike = append(alike, g)
			case g.To.IsZero() || g.To.After(last.To):
				last.To = g.To
			}
		}

		over := max(0, len(alike)-maxGaps)
		alike[over].From = alike[0].From
		list = append(list, alike[over:]...)
	}

	slices.SortStableFunc(list, func(a, b view.Gap) int { return cmp.Or(a.From.Compare(b.From), a.To.Compare(b.To)) })
	return list
}

// overlaps reports whether a query covers any part of a time. A zero end means that the time still lasts.
func overlaps(q *view.HoldsQuery, from, to time.Time) bool {
	beginsLater := !q.Until.IsZero() && from.After(q.Until)
	endsEarlier := !to.IsZero() && to.Before(q.Since)
	return !beginsLater && !endsEarlier
}

func earliest(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
