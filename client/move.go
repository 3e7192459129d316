package client

import (
	"cmp"
	"context"

	"connectrpc.com/connect/v2"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/client/internal/failover"
	"github.com/conchlock/conch/internal/rpc/fault"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// leg is the time that a hold spends in one session, from its entry or from one move until
// the next move. The client's mutex protects it.
type leg struct {
	s       *session
	move    int        // It is 0 where the hold has entered.
	share   algo.Share // Resume has asked for it.
	pending bool       // Resume has not been answered.
	ended   bool       // The peer no longer renews the hold, or the hold has left.

	ctx    context.Context // It is made on first use, because short holds need none.
	cancel context.CancelFunc
}

// granted reports whether the peer has the hold, as far as the program knows.
func (l *leg) granted() bool { return !l.pending && !l.ended }

// context returns a context that ends with the leg, which must not have ended yet.
func (l *leg) context() context.Context {
	if l.ctx == nil {
		l.ctx, l.cancel = context.WithCancel(l.s.c.ctx)
	}
	return l.ctx
}

func (l *leg) end() {
	if l.ended = true; l.cancel != nil {
		l.cancel()
	}
}

// askTicket carries out the action AskTicket. A sharer first reads its note, which it cannot do after
// a move.
func (h *hold) askTicket(first bool) {
	c, s := h.c, h.first.s
	if h.visit { // The peer would refuse.
		c.mu.Lock()
		defer c.mu.Unlock()
		c.step(failover.Event{Kind: failover.TicketRefused, Hold: h.number})
		return
	}
	ctx, cancel := during(h.Context(), c.ctx)
	defer cancel()
	if first && !h.Share().Whole() {
		h.readNote(ctx)
	}
	answer, err := s.link().calls.Ticket(ctx, &conchv1.TicketRequest{Session: s.id, Lock: h.lock, Token: uint64(h.token), AskedNs: int64(c.clock())})
	s.notice(err)
	c.mu.Lock()
	defer c.mu.Unlock()

	// A hold that is being given back must stay in its session. With a ticket it could leave, and the
	// session's Close could overtake its Release. The lock would then stay taken until the lease ends.
	if h.released {
		return
	}

	e := failover.Event{Kind: failover.TicketRefused, Hold: h.number}
	if h.ticket = answer.GetTicket(); h.ticket != "" {
		e.Kind, e.Until = failover.TicketIssued, failover.Time(until(answer.GetLease()))
	} else if err != nil && temporary(err) && !refusedWith(err, fault.ErrLetGo) {
		e.Kind = failover.TicketFailed
	}
	c.step(e)
	over := refusedWith(err, fault.ErrLetGo) || connect.CodeOf(err) == connect.CodeFailedPrecondition
	h.prepared = h.prepared || e.Kind != failover.TicketFailed && !over
	h.changed.announce()
}

// moveTo carries out the action Resume. From now on the hold sends nothing to earlier legs. It
// returns false, and makes no call, if the hold is lost. The caller holds c.mu.
func (h *hold) moveTo(s *session, move int) bool {
	if h.leg.end(); h.leg.pending && h.leg.s != s {
		h.unsure = append(h.unsure, h.leg.s)
	}
	l := &leg{s: s, move: move, share: h.keeps, pending: true}
	if h.leg = l; h.Err() != nil && !h.unlocking {
		return false
	}
	ctx := l.context()
	h.c.work.Go(func() { h.resume(ctx, l) })
	return true
}

// resume asks the peer of a new leg to carry the hold.
func (h *hold) resume(ctx context.Context, l *leg) {
	c := h.c
	answer, err := l.s.link().calls.Resume(ctx, &conchv1.ResumeRequest{
		Session: l.s.id, Lock: h.lock, Ticket: h.ticket, Move: uint64(l.move), Share: shareOf(l.share),
		AskedNs: int64(c.clock()), Label: h.label, Trace: h.trace, Leads: h.leads, Supervised: h.supervised, Sequence: h.sequence.Load(),
	})
	l.s.notice(err)
	c.mu.Lock()
	defer c.mu.Unlock()
	code := connect.CodeOf(err)
	passing := temporary(err) || code == connect.CodeResourceExhausted || code == connect.CodeAborted
	switch {
	case l.ended:
	case err == nil:
		l.pending = false
		c.step(failover.Event{Kind: failover.Resumed, Hold: h.number, Move: l.move, Until: failover.Time(until(answer.GetLease()))})
		h.report(answer.GetLease().GetAskedBy(), answer.GetLease().GetAskedReason(), nil)
	case refusedWith(err, fault.ErrLost), h.unlocking && !passing:
		h.refusal = err
		h.abandon(l.s.link().explain(err))
	default: // Another peer may have room, or other rules.
		h.why = fault.Lost("no peer could take it over: %w", l.s.link().explain(err))
		e := failover.Event{Kind: failover.Refused, Hold: h.number, Move: l.move}
		if passing {
			e.Kind = failover.LetGo
		}
		c.step(e)
	}
	h.changed.announce()
}

// strand carries out the action Strand. The caller holds c.mu.
func (h *hold) strand() {
	h.leg.end()
	h.obstacle.Store(new(cmp.Or(h.why, errLostThere)))
}

// lose carries out the action End. The caller holds c.mu.
func (h *hold) lose() {
	if e := h.ending; e != nil {
		h.report(e.GetAskedBy(), e.GetAskedReason(), fault.DecodeLoss(e.GetReason()))
	} else {
		h.End(letGo(cmp.Or(h.why, errLostThere)))
	}
}

// abandon ends the hold for a reason that the machine does not know. A hold that is being unlocked
// goes on moving, since only that frees its lock. The caller holds c.mu.
func (h *hold) abandon(cause error) {
	if h.End(cause); !h.unlocking {
		h.c.step(failover.Event{Kind: failover.Lost, Hold: h.number})
	}
}
