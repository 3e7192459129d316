package peer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/hold/reserved"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/peer/audit"
	"github.com/conchlock/conch/internal/peer/gate"
	"github.com/conchlock/conch/internal/peer/node"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/text/labelparts"
	"github.com/conchlock/conch/view"
)

// openGateState starts the timers of the reservations on this peer's disk. A clean stop saves them
// after the node's promises, which matter more.
func (p *Peer) openGateState(setup algo.Setup, kept State, logger *slog.Logger) {
	p.GateState = gate.NewState(setup, p.Env.Clock, kept.Timers())

	p.release = append(p.release, func() error {
		if !p.stoppedCleanly() {
			return nil
		}
		if err := kept.KeepTimers(p.GateState.TimeLeft()); err != nil {
			logger.Warn("cannot save the time left of reserved locks, so they may be freed late", "error", err)
		}
		return nil
	})
}

// openGate lets callers reach the node.
func (p *Peer) openGate() {
	p.gate, p.agent = gate.New(p.Node, p.GateState, p.Records), reserved.NewAgent(p, p.Env.Clock, p.label)
	p.work = locker.NewWork()
	p.Board = audited{p.board, p.audit, p.Records}
	p.watching.Go(func() {
		p.gate.Expire()
		p.endLeases() // A node that has failed renews nothing.
		p.work.Abandon()
	})
}

// endLeases ends the long leases of this process, with the cause that its plain holds get.
func (p *Peer) endLeases() {
	cause := fault.ErrClosed
	if failed := p.Node.Err(); failed != nil {
		cause = fault.Lost("%v", failed)
	}
	p.agent.Close(cause)
}

// AllowReservations implements reserved.Source.
func (p *Peer) AllowReservations(ctx context.Context, _ string, lease time.Duration, try bool) error {
	return p.AllowReservationsFor(ctx, audit.Author{By: p.label}, lease, try)
}

// AllowReservationsFor is AllowReservations for a client.
func (p *Peer) AllowReservationsFor(ctx context.Context, by audit.Author, lease time.Duration, try bool) error {
	ttl := time.Duration(p.Node.TTL())
	if err := reservation.CheckLease(lease, ttl); lease != 0 && err != nil {
		return err
	}
	if try {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, reserved.MarkTime(ttl), fault.ErrCannotTell)
		defer cancel()
	}
	err := p.Voters.AllowReservations(ctx, by)
	if errors.Is(err, fault.ErrUnmanaged) && p.Env.Founder != "" {
		err = fmt.Errorf("%w: use %s", err, p.Env.Founder)
	}
	if errors.Is(err, fault.ErrUnmanaged) || errors.Is(err, fault.ErrRefusedChange) {
		return fault.Errorf(fault.ErrNoReservations, "%v", err)
	}
	return err
}

// ReserveInStep implements reserved.Source.
func (p *Peer) ReserveInStep(ctx context.Context, lock string, step algo.Token, c reservation.Change) error {
	noStep := fault.Errorf(fault.ErrNotHeld, "no step runs with token %d", step)
	switch {
	case step == 0 && p.gate.Lacks(ctx, lock, c.Selector):
		return fault.ErrNotReserved
	case step == 0:
		return noStep
	}
	v, err := p.board.Look(ctx, lock)
	if err != nil {
		return err
	}
	h := v.Lock(lock).Holder
	if h == nil || h.IsReservation() || algo.Token(h.Token) != step {
		return noStep
	}
	c.By = cmp.Or(c.By, p.label)
	return p.Records.Reserve(ctx, lock, *h, c)
}

// Agent implements reserved.Source.
func (p *Peer) Agent() *reserved.Agent { return p.agent }

// steerReserved is Steer for a lock that a view shows as reserved (L8). It closes the reservation
// before it ends a running step, so that no further step begins.
func (a audited) steerReserved(ctx context.Context, lock string, h view.Holder, d node.Demand) (view.Holder, error) {
	r := *h.Reservation
	switch token := uint64(d.Token); {
	case token != 0 && token != h.Token && token != r.Token:
		return h, fmt.Errorf("%w, %d", fault.ErrOtherToken, h.Token)
	case !d.End && h.IsReservation():
		next := (&view.Lock{Name: lock, Holder: &h}).NextStep(time.Now())
		return h, fault.Errorf(fault.ErrSilent, "it is reserved, and the owner of a reservation cannot be asked. %s: %s", next.To, next.Command)
	case h.Silent:
		return h, fmt.Errorf("%w: %s; try again when the lease of its step has ended", fault.ErrSilent, h.Peer)
	case !d.End:
		_, err := a.Tell(ctx, h, lock, d)
		return h, err
	}
	meansHolder := d.Token == 0 || uint64(d.Token) == h.Token
	d.Token = algo.Token(r.Token)
	change := reservation.Change{Action: reservation.Close, Selector: reservation.Selector{Token: d.Token}, Ended: d.Forced()}
	done := "closed"
	if d.Now {
		change.Action, done, r.Until = reservation.Remove, "removed", time.Now()
	}
	err := a.records.Reserve(ctx, lock, h, change)
	if !h.IsReservation() && fault.IsAnswer(ctx, err, fault.ErrNotHeld) { // The step has ended since the view.
		h.Token, h.Label, h.Host, h.Since, meansHolder = r.Token, r.Label, labelparts.HostOf(r.Label, ""), r.Since, false
		err = a.records.Reserve(ctx, lock, h, change)
	}
	if fault.IsAnswer(ctx, err, fault.ErrNotReserved) && meansHolder {
		// The view has shown a write that has failed, and the holder is a plain one.
		h.Reservation = nil
		_, err = a.Tell(ctx, h, lock, d)
		return h, err
	} else if err != nil {
		return h, err
	}
	logged := a.audit.EndReservation(done, ending(lock, d))
	if h.IsReservation() {
		h.Deadline = r.Until
	} else if _, err := a.Tell(ctx, h, lock, d); err != nil {
		return h, fmt.Errorf("the reservation is %s, but its step may still run: %v", done, err)
	}
	h.Reservation, h.Ended, r.Ended = &r, change.Ended, change.Ended
	return h, logged
}
