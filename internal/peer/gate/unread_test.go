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

// leaveRemovalUnconfirmed leaves relay's token at a, with an empty memo that is on its way to the others.
func (c cluster) leaveRemovalUnconfirmed(fullDisks ...string) {
	c.want(c.at("a").Reservation("build").Acquire(c.soon(), 30*time.Second), nil)
	v := c.visit(reservation.ToVisit)
	pass(time.Millisecond)
	c.setFull(true, fullDisks...)
	env.Open(c.Cluster).Delay(oneWay, oneWay)
	c.want(v.Reserve(c.within(time.Millisecond), finalRemoval), context.DeadlineExceeded)
	c.want(v.Release(), nil)
}

func TestBeginDoesNotReadAnEmptyMemo(t *testing.T) {
	run(t, func(c cluster) {
		c.leaveRemovalUnconfirmed()
		if took := c.roundTrips(func() { c.lock(c.at("a"), conch.WithLease(time.Hour)) }); took != 1 {
			t.Errorf("the begin took %d round trips", took)
		}
	})
}

// A job reads the memo after the gate, and then finds the reservation whose removal was refused.
func TestBeginWaitsIfARemovalIsUndone(t *testing.T) {
	both(t, func(c cluster, at func(string) *conch.Mutex) {
		m := at("a")
		c.leaveRemovalUnconfirmed("a", "b", "c")
		rival := c.rival(m, conch.WithLease(time.Hour), conch.Once("k"))
		c.setFull(false, "a", "b", "c")
		c.want(c.enters(rival, time.Minute).Complete(c.soon()), nil)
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
