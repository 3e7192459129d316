package board

import (
	"cmp"
	"slices"
	"time"

	"github.com/conchlock/conch/view"
)

// While a hold moves from one peer to another, no peer lists it. A watch that has shown the holder goes
// on showing it, as silent. A single look cannot do that, because it has no earlier view.

// arrivalTime is how long a moving holder is shown without a lease that speaks for it. The voters
// report a move before the new peer can report the holder.
const arrivalTime = time.Second

// Keeper keeps moving holders in the views of one watch. The zero value is ready for the first view.
type Keeper struct {
	shown []shown // the holders of the last view
}

// shown is a holder that a watch has shown.
type shown struct {
	view.Holder
	lock string

	missing  bool      // No peer lists it any more.
	leaseEnd time.Time // of the first lease that has spoken for it since then
	arrives  time.Time // when its arrivalTime is over; zero while a lease speaks for it
}

// MayMove reports whether a holder that has just left the view may go on at another peer.
type MayMove func(lock string, h *view.Holder) bool

// Keep adds to a view the holders of the last one that may be moving. Such a holder stays until a peer
// lists it, another holder excludes it, its program is known to be dead, or its lease ends. It also
// stays while the view's peer has no majority, and so cannot tell.
//
// The result is when one of them has to go if nothing changes, or zero.
func (k *Keeper) Keep(v *view.View, mayMove MayMove) (next time.Time) {
	cannotTell := v.Incomplete != "" && v.Blocked != "" && len(v.Silent) > 0
	listed := listHolders(v)
	isListed := make(map[holdID]bool, len(listed))
	for i := range listed {
		isListed[listed[i].id()] = true
	}

	var kept []shown
	for _, h := range k.shown {
		if isListed[h.id()] {
			continue
		}
		l := lockIn(v, h.lock)
		moves := h.missing || mayMove(h.lock, &h.Holder)
		if !moves || h.isOver(&l) {
			continue
		}

		h.missing, h.Silent = true, true
		if !cannotTell {
			h.Deadline = h.awaitedUntil(&l, v.At)
			if !h.Deadline.After(v.At) {
				continue
			}
			next = earlier(next, h.Deadline)
		}
		kept = append(kept, h)
	}

	// They are added only now, so that none of them excludes another or speaks for it.
	for i := range kept {
		kept[i].addTo(v)
	}
	k.shown = append(listed, kept...)
	return next
}

// Restart prepares for views from another peer, which has a clock of its own.
func (k *Keeper) Restart() {
	for i := range k.shown {
		k.shown[i].leaseEnd, k.shown[i].arrives = time.Time{}, time.Time{}
	}
}

type holdID struct {
	lock  string
	token uint64
}

func (h *shown) id() holdID { return holdID{h.lock, h.Token} }

// listHolders returns the holders of a view that can move. A reserved lock needs no keeping, because the
// voters list its reservation.
func listHolders(v *view.View) (all []shown) {
	for i := range v.Locks {
		for _, h := range holdersOf(&v.Locks[i]) {
			if h.Reservation == nil && h.Ended == "" {
				all = append(all, shown{Holder: h, lock: v.Locks[i].Name})
			}
		}
	}
	return all
}

// isOver reports whether a lock proves that a holder which it does not list is gone.
func (h *shown) isOver(l *view.Lock) bool {
	excluded := l.Holder != nil && (h.Share == "" || l.Holder.Share == "")
	dead := l.Lapsing != nil && l.Lapsing.Dead && l.Lapsing.Peer == h.Peer
	return excluded || dead
}

// awaitedUntil returns until when a missing holder may turn up. Only the first lease counts, because
// renewals may be those of another holder.
func (h *shown) awaitedUntil(l *view.Lock, now time.Time) time.Time {
	if until := unlistedUntil(l); !until.IsZero() {
		h.leaseEnd, h.arrives = cmp.Or(h.leaseEnd, until), time.Time{}
	} else if h.arrives.IsZero() {
		h.arrives = now.Add(arrivalTime)
	}
	return earlier(h.leaseEnd, h.arrives)
}

// addTo adds a missing holder to its lock.
func (h *shown) addTo(v *view.View) {
	i, listed := search(v, h.lock)
	if !listed {
		v.Locks = slices.Insert(v.Locks, i, lockIn(v, h.lock))
	}
	l := &v.Locks[i]

	l.Holder = new(h.Holder)
	if h.Share != "" {
		l.Sharers = append(l.Sharers, h.Holder)
		slices.SortFunc(l.Sharers, func(a, b view.Holder) int { return cmp.Compare(a.Token, b.Token) })
		l.Holder = new(l.Sharers[0])
	}

	// The lock says why the holder is silent, since its peer may answer.
	peerIsSilent := slices.ContainsFunc(v.Silent, func(s view.Silent) bool { return s.Peer == h.Peer })
	if unlistedUntil(l).IsZero() && !peerIsSilent {
		l.Lapsing = &view.Lapsing{Peer: h.Peer, Until: h.Deadline, Reason: reasonUnlisted, Label: h.Label}
	}
}

// unlistedUntil returns until when a lock may have a living holder that no peer lists, or zero.
func unlistedUntil(l *view.Lock) time.Time {
	switch {
	case l.Lent != nil:
		return l.Lent.Until
	case l.Lapsing != nil && !l.Lapsing.Dead:
		return l.Lapsing.Until
	}
	return time.Time{}
}

// movesBetween returns the MayMove for a view at a peer: a holder may move if its peer has let it go,
// or has restarted since the reports of the last view.
func movesBetween(before, after []report, now time.Time) MayMove {
	return func(lock string, h *view.Holder) bool {
		old, r := reportOf(before, h.Peer), reportOf(after, h.Peer)
		if old == nil || r == nil || !h.Deadline.After(now) {
			return false
		}
		if r.from != old.from {
			return true
		}

		s := r.state(lock)
		return s != nil && slices.Contains(s.Moving, h.Token)
	}
}

func reportOf(reports []report, peer string) *report {
	if i := slices.IndexFunc(reports, func(r report) bool { return string(r.peer) == peer }); i >= 0 {
		return &reports[i]
	}
	return nil
}

func search(v *view.View, lock string) (int, bool) {
	return slices.BinarySearchFunc(v.Locks, lock, func(l view.Lock, name string) int { return cmp.Compare(l.Name, name) })
}

// lockIn returns a lock of a view, or an unused lock of that name.
func lockIn(v *view.View, lock string) view.Lock {
	if i, listed := search(v, lock); listed {
		return v.Locks[i]
	}
	return view.Lock{Name: lock, Waiters: []view.Waiter{}}
}

func holdersOf(l *view.Lock) []view.Holder {
	if len(l.Sharers) == 0 && l.Holder != nil {
		return []view.Holder{*l.Holder}
	}
	return l.Sharers
}

// earlier returns the earlier of two times. Zero means never.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}
