package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/fault"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// This file has the program's side of moving a hold: rule 48 in docs/algorithms/relay.md.

// leg is the time that a hold spends in one session, from its entry or from one move until
// the next move. The client's mutex protects it.
type leg struct {
	s       *session
	move    uint64       // It is 0 where the hold has entered.
	share   algo.Share   // Resume has asked for it.
	pending bool         // Resume has not been answered.
	until   algo.Instant // The latest lease from the peer ends then.
	ended   error        // It says why the peer no longer renews the hold.
}

// granted reports whether the peer has the hold, as far as the program knows.
func (l *leg) granted() bool { return !l.pending && l.ended == nil }

// announce wakes the goroutines that wait for a change of the hold's leg or lease. The caller
// holds c.mu.
func (h *hold) announce() {
	if h.changed != nil {
		close(h.changed)
		h.changed = nil
	}
}

// changes returns a channel that the next announce closes. The caller holds c.mu.
func (h *hold) changes() <-chan struct{} {
	if h.changed == nil {
		h.changed = make(chan struct{})
	}
	return h.changed
}

// strand ends a leg. The hold ends with it, unless it can move. The caller holds c.mu.
func (h *hold) strand(l *leg, why error) {
	if l != h.leg || l.ended != nil {
		return
	}
	if !h.roaming || h.fixed {
		h.End(letGo(why))
		return
	}
	l.ended = why
	h.obstacle.Store(&why)
	h.announce()
}

// while returns a context that ends with ctx, or when a change of the hold makes a condition
// false. The condition is called with c.mu held.
func (h *hold) while(ctx context.Context, condition func() bool) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		defer cancel()
		h.await(ctx, func() bool { return !condition() })
	}()
	return ctx, cancel
}

// await waits until a condition is true, and returns the leg of that moment. It returns nil if
// ctx ends first. The condition is called with c.mu held.
func (h *hold) await(ctx context.Context, condition func() bool) *leg {
	for ctx.Err() == nil {
		h.c.mu.Lock()
		met, l, changed := condition(), h.leg, h.changes()
		h.c.mu.Unlock()
		if met {
			return l
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	return nil
}

// roam gets a ticket, and then moves the hold whenever its peer fails it, until the hold ends.
func (h *hold) roam() {
	ctx := h.Context()
	if !h.prepare(ctx) {
		return
	}
	for ctx.Err() == nil {
		if s := h.destination(ctx); s != nil {
			h.c.mu.Lock()
			if h.Err() == nil && s.serving.Err() == nil {
				l := h.moveTo(s)
				h.c.work.Go(func() { h.settle(ctx, l) })
			}
			h.c.mu.Unlock()
		}
	}
}

// prepare gets the ticket, and reports whether it has before ctx ends. A peer that refuses is
// asked again, because its load may drop or an old voter may be updated.
func (h *hold) prepare(ctx context.Context) bool {
	if !h.Share().Whole() {
		h.readNote(ctx)
	}
	issued := h.askTicket(ctx)
	close(h.prepared)
	for !issued && sleep(ctx, h.first.s.term()/4) {
		issued = h.askTicket(ctx)
	}
	return issued
}

// askTicket asks until the peer issues or refuses the ticket, and reports whether it is issued.
func (h *hold) askTicket(ctx context.Context) bool {
	var answer *conchv1.TicketResponse
	s := h.first.s
	h.c.persist(ctx, func() bool {
		var err error
		answer, err = s.link().calls.Ticket(ctx, &conchv1.TicketRequest{Session: s.id, Lock: h.lock, Token: uint64(h.token), AskedNs: int64(h.c.clock())})
		s.notice(err)
		return err == nil || !temporary(err) || s.ctx.Err() != nil || refusedWith(err, fault.ErrLetGo)
	})
	h.c.mu.Lock()
	defer h.c.mu.Unlock()
	h.ticket = answer.GetTicket()
	if h.fixed = h.ticket == ""; !h.fixed {
		h.accept(&h.first, answer.GetLease())
		h.expect(s, h.c.clock())
	} else if h.first.ended != nil {
		h.End(letGo(h.first.ended))
	}
	return !h.fixed
}

// expect sets the time by which the next renewal must have arrived. Peers renew six times in a
// lease. The caller holds c.mu.
func (h *hold) expect(s *session, now algo.Instant) {
	h.overdue = now.Add(algo.Duration(s.term()/6 + max(s.term()/16, shortHold) + s.grace()))
}

// awaitTrouble waits until ctx or the leg has ended, or a renewal is overdue. Once another peer has
// taken the place of this one, it does not wait for that. It returns the state of that moment.
func (h *hold) awaitTrouble(ctx context.Context) (l *leg, overdue algo.Instant, stranded bool) {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		h.c.mu.Lock()
		changed := h.changes()
		l, overdue, stranded = h.leg, h.overdue, h.leg.ended != nil
		h.c.mu.Unlock()
		if stranded {
			return l, overdue, true
		}
		timer.Reset(time.Duration(overdue.Sub(h.c.clock())))
		select {
		case <-changed:
			continue
		case <-timer.C:
		case <-l.s.serving.Done():
		case <-ctx.Done():
		}
		return l, overdue, false
	}
}

// destination waits until the hold has to move, and returns the session to move to. It returns
// nil if things change first. The old peer keeps its chance until another one has answered.
func (h *hold) destination(ctx context.Context) (to *session) {
	l, overdue, stranded := h.awaitTrouble(ctx)
	ctx, cancel := h.while(ctx, func() bool { return stranded || l.ended == nil && h.overdue == overdue })
	defer cancel()
	avoid := l.s
	if stranded {
		avoid = nil // A peer that has let the hold go can resume it, too.
	}
	if ctx.Err() != nil {
		return nil
	}
	h.c.persist(ctx, func() bool {
		var err error
		if to, err = h.c.other(ctx, avoid); errors.Is(err, ErrOtherCluster) || errors.Is(err, ErrDenied) {
			h.obstacle.Store(new(fmt.Errorf("%w: it cannot move: %w", conch.ErrLost, err)))
		} else if err == nil && !to.moves {
			avoid, to = to, nil
		}
		return to != nil
	})
	return to
}

// moveTo begins the next leg. From then on the hold takes nothing from earlier ones and sends
// them nothing. The caller holds c.mu.
func (h *hold) moveTo(s *session) *leg {
	old := h.leg
	h.leg = &leg{s: s, move: old.move + 1, share: h.keeps, pending: true}
	if old.s != s || !old.pending { // A peer that keeps refusing gets no more time.
		h.expect(s, h.c.clock())
	}
	old.s.remove(h)
	s.holds[h] = true
	signal(s.news)
	h.announce()
	return h.leg
}

// resume makes one call of Resume.
func (h *hold) resume(ctx context.Context, l *leg) (*conchv1.Lease, error) {
	answer, err := l.s.link().calls.Resume(ctx, &conchv1.ResumeRequest{
		Session: l.s.id, Lock: h.lock, Ticket: h.ticket, Move: l.move, Share: shareOf(l.share),
		AskedNs: int64(h.c.clock()), Label: h.label, Trace: h.trace, Leads: h.leads, Sequence: h.sequence.Load(),
	})
	l.s.notice(err)
	return answer.GetLease(), err
}

// settle asks the peer of a new leg to carry the hold.
func (h *hold) settle(ctx context.Context, l *leg) {
	ctx, cancel := h.while(ctx, func() bool { return h.leg == l })
	defer cancel()
	var granted *conchv1.Lease
	var err error
	h.c.persist(ctx, func() bool {
		granted, err = h.resume(ctx, l)
		return !unanswered(err)
	})
	over := refusedWith(err, fault.ErrLost)
	if err != nil && !over && !sleep(ctx, h.refused(l, err)) {
		return
	}
	h.c.mu.Lock()
	defer h.c.mu.Unlock()
	switch {
	case err == nil:
		l.pending = false
		h.accept(l, granted)
		h.expect(l.s, h.c.clock())
		h.announce()
	case over && h.leg == l:
		h.End(l.s.link().explain(err))
	default: // Another peer may have room, or other rules.
		h.strand(l, fmt.Errorf("%w: it cannot move: %w", conch.ErrLost, l.s.link().explain(err)))
	}
}

// refused returns the pause before the peer of a leg is asked again. If it is likely to refuse
// again, the hold looks for another peer soon, and gets the time to reach one.
func (h *hold) refused(l *leg, err error) time.Duration {
	h.c.mu.Lock()
	defer h.c.mu.Unlock()
	if h.leg != l || temporary(err) || refusedWith(err, fault.ErrSuperseded) {
		return l.s.pause()
	}
	h.overdue = min(h.overdue, h.c.clock().Add(algo.Duration(l.s.pause())))
	h.announce()
	return l.s.pause() + l.s.term()/4
}
