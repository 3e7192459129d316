package gate_test

import (
	"context"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/sys/env"
)

// Only a has the empty memo, so a read would first have to confirm that memo.
func TestBeginDoesNotReadAnEmptyMemo(t *testing.T) {
	run(t, func(c cluster) {
		c.want(c.at("a").Reservation("build").Acquire(c.soon(), 30*time.Second), nil)
		v := c.visit(reservation.ToVisit)
		c.Cut("a")
		c.want(v.Reserve(c.within(time.Second), finalRemoval), context.DeadlineExceeded)
		c.want(v.Release(), nil)
		pass(3 * ttl)
		c.setFull(true, "b", "c")
		c.Heal()
		pass(3 * ttl)
		c.want(c.visit(reservation.ToBegin).Release(), nil)
	})
}

// The first rival gets relay's hold while the refusal of the removal is on its way.
func TestBeginKeepsItsPlaceIfARemovalIsUndone(t *testing.T) {
	both(t, func(c cluster, at func(string) *conch.Mutex) {
		a, b, lease := at("a"), at("b"), conch.WithLease(time.Hour)
		c.want(c.at("a").Reservation("build").Acquire(c.soon(), 30*time.Second), nil)
		v := c.visit(reservation.ToVisit)
		first, second := c.rival(a, lease, conch.Once("k")), c.rival(b, lease)
		c.setFull(true, "a", "b", "c")
		env.Open(c.Cluster).Delay(oneWay, oneWay)
		c.want(v.Reserve(c.within(time.Millisecond), finalRemoval), context.DeadlineExceeded)
		c.want(v.Release(), nil)
		pass(time.Second)
		c.setFull(false, "a", "b", "c")
		h := c.enters(first, time.Minute)
		c.want(h.Complete(c.soon()), nil)
		c.want(h.Unlock(), nil)
		c.enters(second, ttl)
	})
}

func TestBeginKeepsTheNoteOfItsOwnVisit(t *testing.T) {
	run(t, func(c cluster) {
		c.want(env.Open(c.Peer("a")).AllowReservations(c.soon(), "x", 0, false), nil)
		v := c.visit(reservation.ToBegin)
		c.want(v.Remember(c.soon(), func(m *memo.Memo) error { return m.SetNote([]byte("note"), v.Token()) }), nil)
		c.want(v.Reserve(c.soon(), change(reservation.Begin)), nil)
		c.want(v.Release(), nil)
		c.wantNote(c.lock(c.at("b"), conch.WithOwner("build")))
	})
}

// Only a and b store the note. Then b and c are a majority in which nobody knows of it.
func TestBeginKeepsANoteOfAnAbsentVoter(t *testing.T) {
	run(t, func(c cluster) {
		lease := conch.WithLease(time.Hour)
		c.lock(c.Peer("a").Mutex("sets the mark"), lease)
		pass(2 * ttl)
		c.Cut("c")
		c.want(c.Peer("a").SetNote(c.soon(), "x", 0, []byte("note"), operator), nil)
		c.Crash("a")
		c.Crash("b")
		c.Stop("b")
		env.Open(c.Cluster).DropRecords("b")
		c.Restart("b")
		c.Heal()
		c.Settle()
		rival := c.rival(c.at("c"), lease)
		pass(4 * ttl)
		c.Restart("a")
		c.wantNote(c.enters(rival, 6*ttl))
	})
}

func (c cluster) wantNote(h *conch.Hold) {
	c.t.Helper()
	if note, err := h.Note(c.soon()); string(note) != "note" {
		c.t.Errorf("got the note %q, %v", note, err)
	}
}
