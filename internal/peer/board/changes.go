package board

import (
	"reflect"
	"slices"
	"time"

	"github.com/conchlock/conch/view"
)

// TellChanges returns a function for Watch that leaves out repeated views of reserved locks. A caller
// polls such a lock, and each of its requests makes the peers report again.
func TellChanges(tell func(view.View) error) func(view.View) error {
	var last outline
	return func(v view.View) error {
		var now outline
		if slices.ContainsFunc(v.Locks, isReserved) {
			if now = outlineOf(v); now.equal(&last) {
				return nil
			}
		}
		last = now
		return tell(v)
	}
}

// outline is a copy of a view with its times set apart, since they vary with the delay of each report.
type outline struct {
	rest  view.View
	times []time.Time
}

func (o *outline) equal(other *outline) bool {
	near := func(a, b time.Time) bool { return a.Sub(b).Abs() < pace }
	return slices.EqualFunc(o.times, other.times, near) && reflect.DeepEqual(o.rest, other.rest)
}

func outlineOf(v view.View) (o outline) {
	v.At, v.Locks, v.Silent = time.Time{}, slices.Clone(v.Locks), slices.Clone(v.Silent)
	for i := range v.Silent {
		v.Silent[i].Since = time.Time{}
	}
	for i := range v.Locks {
		l := &v.Locks[i]
		l.Sharers, l.Waiters = slices.Clone(l.Sharers), slices.Clone(l.Waiters)
		if l.Holder != nil {
			l.Holder = new(o.holder(*l.Holder))
		}
		if l.Lent != nil {
			l.Lent = new(*l.Lent)
			o.take(&l.Lent.Until)
		}
		if l.Lapsing != nil {
			l.Lapsing = new(*l.Lapsing)
			o.take(&l.Lapsing.Until)
		}
		for k, h := range l.Sharers {
			l.Sharers[k] = o.holder(h)
		}
		for k := range l.Waiters {
			o.take(&l.Waiters[k].Since)
		}
	}
	o.rest = v
	return o
}

func (o *outline) holder(h view.Holder) view.Holder {
	o.take(&h.Since)
	o.take(&h.Deadline)
	if h.Reservation != nil {
		h.Reservation = new(*h.Reservation)
		o.take(&h.Reservation.Until)
	}
	return h
}

func (o *outline) take(t *time.Time) { o.times, *t = append(o.times, *t), time.Time{} }
