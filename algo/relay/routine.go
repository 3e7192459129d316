package relay

import (
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
)

// This file has a hold's side of its bundle (rule 58). A hold has a seat, which is the member
// that stands for it, or nil. While that member is just what the hold would ask, the hold does
// not ask for time by itself. Only a sharer without a ticket still does when it runs short, since a
// voter that abstains keeps no STAY for later.

// bundled reports whether a seat stands for a routine.
func (s *scope) bundled(seat *msg.Member, r msg.Routine) bool {
	return seat != nil && seat.Routine == r && s.mayBundle()
}

// mayBundle reports whether all voters know bundles, and no RELEASE waits to be passed on
// with the next renewal (rule 45).
func (s *scope) mayBundle() bool {
	return !s.loopback.voter.View().HasRelease() && s.site.Voters.All(func(v int) bool { return !s.site.Peers[v].Legacy })
}

// enlist returns the seat of a hold that has just asked for time by itself, or needs none yet.
func (s *scope) enlist(seat *msg.Member, r msg.Routine) *msg.Member {
	switch {
	case s.bundled(seat, r):
		return seat
	case r == msg.Routine{} || len(s.locks) < s.bundling.Locks || !s.mayBundle():
		return nil
	}
	return s.joinBundle(s.site.Name, r)
}

// confirmSeat reports whether a member still stands for a hold. If not, that hold loses its seat.
func (l *lock) confirmSeat(m *msg.Member) bool {
	confirm := func(seat **msg.Member, r msg.Routine) bool {
		if !l.bundled(m, r) {
			*seat = nil
		}
		return *seat != nil
	}
	if l.owner.seat == m {
		return confirm(&l.owner.seat, l.owner.routine())
	}
	for i := range l.stays.list {
		if s := &l.stays.list[i]; s.seat == m {
			return confirm(&s.seat, l.stays.routine(s))
		}
	}
	for _, h := range l.carrier.list {
		if h.seat == m {
			return confirm(&h.seat, h.routine())
		}
	}
	return false
}

// routine returns what an owner asks while its peer is inside.
func (o *owner) routine() msg.Routine {
	if !o.owns || !o.inside && len(o.stays.list) == 0 || o.needsMemo() {
		return msg.Routine{}
	}
	m := o.renewal()
	if m.Memo != nil || len(m.Gone) > 0 {
		return msg.Routine{}
	}
	return msg.Routine{Term: m.Term, Number: m.Number}
}

func (o *owner) inBundle() bool { return o.seat != nil && o.bundled(o.seat, o.routine()) }

// planSeat notes when a hold that has just entered counts as long.
func (o *owner) planSeat() {
	if o.joins = 0; len(o.locks) >= o.bundling.Locks {
		o.joins = o.site.Now.Add(o.site.TTL / 8)
	}
}

// takeSeat enlists a long hold of the whole lock before it has asked even once, if its lease leaves
// the bundle enough time.
func (o *owner) takeSeat() {
	if !o.inside || o.joins == 0 || o.site.Now < o.joins {
		return
	}
	if o.joins = 0; o.deadline.Sub(o.site.Now) >= o.site.TTL-o.site.TTL/4 {
		o.seat = o.enlist(o.seat, o.routine())
	}
}

// prolong renews for holds that are short of time, unless a bundle does that.
func (o *owner) prolong() bool {
	if o.inBundle() || !o.renew() {
		return false
	}
	o.seat = o.enlist(o.seat, o.routine())
	return true
}

// routine returns what a sharer asks while the token is elsewhere.
func (h *stays) routine(s *stay) msg.Routine {
	if h.loopback.owner.owns {
		return msg.Routine{}
	}
	return msg.Routine{Term: s.term, Number: s.number, Share: s.share}
}

// takeSeat enlists a sharer that has just asked, unless this peer's own voter has ended it.
func (h *stays) takeSeat(number algo.Token) {
	if s := h.find(number); s != nil {
		s.seat = h.enlist(s.seat, h.routine(s))
	}
}

// routine returns what a carrier asks once the hold has settled down.
func (h *carried) routine() msg.Routine {
	t := h.ticket
	switch {
	case h.phase != held || h.revoked || !h.site.Voters.All(func(v int) bool { return h.hasChecked(v) || !h.site.Reaches(v) }):
	case t.Share.Whole() && !h.needsMemo() && h.memo.question(false) == nil:
		return msg.Routine{Term: t.Term, Number: h.number, Ticket: t}
	case !t.Share.Whole() && !h.hasTerm:
		return msg.Routine{Term: t.Term, Number: t.Number, Share: t.Share, Ticket: t}
	}
	return msg.Routine{}
}

func (h *carried) inBundle() bool { return h.seat != nil && h.bundled(h.seat, h.routine()) }
