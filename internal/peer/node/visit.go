package node

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/rpc/fault"
)

// A hold that does not pass the gate at once is hidden: views do not show it, it gets no ticket, and
// nobody else can steer it or edit through it. Package gate reads the confirmed memo in such a hold,
// and then calls Admit or Release. A visit stays hidden to its end.

// claimed is the part of a hold that only owners, operators and timers need. Node.mu guards it.
type claimed struct {
	reservation.Claim
	under  algo.Token         // of the reservation that the hold was admitted under
	change reservation.Change // the only one that this visit may make, once it has asked for one
}

func (h *Hold) claim() reservation.Claim {
	if h.claimed == nil {
		return reservation.Claim{}
	}
	return h.claimed.Claim
}

// hides reports whether the hold that an Enter begins is hidden (L1). n.mu is held.
func (n *Node) hides(h *Hold, o *algo.Output) bool {
	return !h.claim().PassesAtOnce(reservation.Sight{
		Marked:   n.agreement.config.Reserves(),
		Unknown:  o.Unknown,
		Reserved: o.Memo != nil && memo.IsReserved(o.Memo.Text),
	})
}

// Hidden reports whether the hold has yet to pass the gate, or is a visit.
func (h *Hold) Hidden() bool { return h.hidden.Load() }

// Admit takes note that a hidden hold has passed the gate, under a reservation or nil.
func (h *Hold) Admit(under *reservation.Reservation) {
	n := h.node
	n.mu.Lock()
	defer n.unlock()
	switch h.claim().Purpose {
	case reservation.ToVisit:
		h.claimed.under = under.Token
	case reservation.Plain, reservation.ToStep:
		h.hidden.Store(false)
		n.notify(h.name)
		h.recordAdmission()
	}
}

// IsStep implements locker.PeerHold.
func (h *Hold) IsStep() bool { return h.claim().Purpose == reservation.ToStep }

// RecordToken implements locker.PeerHold.
func (h *Hold) RecordToken() algo.Token {
	if h.claimed == nil {
		return h.token
	}
	return cmp.Or(h.claimed.under, h.token)
}

var (
	errUnmarked     = fault.Errorf(fault.ErrAskAgain, "this peer does not allow reservations yet: call AllowReservations, and try again")
	errSecondChange = fault.Errorf(fault.ErrSuperseded, "a visit can change the reservation in only one way: acquire the lock again for the next change")
	errVisitStays   = fault.Errorf(fault.ErrNoTickets, "a visit cannot move to another peer: acquire the lock there instead")
)

// Reserve implements locker.Visit.
func (h *Hold) Reserve(ctx context.Context, c reservation.Change) error {
	if err := h.mayReserve(c); err != nil {
		return err
	}
	written, err := h.writeReservation(ctx, c)
	if errors.Is(err, fault.ErrNotesFull) && c.Ended != "" { // A full store takes only a memo that does not grow.
		short := c
		short.Ended = ""
		written, err = h.writeReservation(ctx, short)
	}
	if err != nil {
		return err
	}
	if h.recordChange(c, written); !c.Removes(written) {
		return nil
	}
	found := false // Another call in this hold may have been faster.
	err = h.Remember(ctx, func(m *memo.Memo) error {
		found, m.Reservation = m.Reservation != nil, nil
		return nil
	})
	if found {
		h.logRemoval(c, written, err)
	}
	return err
}

// mayReserve returns why the hold cannot make a change, or nil. A visit makes only one, so a call that
// arrives late cannot undo a later call.
func (h *Hold) mayReserve(c reservation.Change) error {
	n := h.node
	n.mu.Lock()
	defer n.mu.Unlock()
	if c.Action == reservation.Begin && !n.agreement.config.Reserves() {
		return errUnmarked
	}
	if h.claim().Visits() {
		if h.claimed.change = cmp.Or(h.claimed.change, c); h.claimed.change != c {
			return errSecondChange
		}
	}
	return c.Check()
}

// writeReservation makes the first write of a change.
func (h *Hold) writeReservation(ctx context.Context, c reservation.Change) (written *reservation.Reservation, err error) {
	err = h.Remember(ctx, func(m *memo.Memo) (err error) {
		now := time.Now().Add(-reservation.Skew(m.ClockAhead))
		written, err = c.Apply(m.Reservation, reservation.Writer{
			Claim: h.claim(), Token: h.token, Label: h.about.Label, Peer: h.node.self, Now: now, Random: rand.Uint64(),
		})
		m.Reservation = written
		if c.Selects(written) {
			m.Interrupt(written.Token, c.Ended)
		}
		return err
	})
	return written, err
}
