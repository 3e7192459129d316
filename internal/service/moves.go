package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/fault"
	"github.com/conchlock/conch/internal/locker"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// A program with a ticket may have taken its hold to another peer. So the service releases
// such a hold only when the program says so, or is certainly dead: see session.giveBack.

var errReleased = fault.Errorf(fault.ErrLost, "this session has released the hold")

// Ticket implements conchv1connect.LocksHandler.
func (l *locks) Ticket(ctx context.Context, r *conchv1.TicketRequest) (*conchv1.TicketResponse, error) {
	s, w, err := l.held(ctx, r, r.GetAskedNs())
	if err != nil {
		return nil, err
	}
	text, err := s.issue(ctx, w)
	if err != nil {
		return nil, refuse(w.explain(err))
	}
	lease := s.lease(w, s.all.clock())
	if lease == nil {
		return nil, refuse(errReleased)
	}
	if s.all.isClosed() {
		s.letGo(w, reasonStop)
	}
	return &conchv1.TicketResponse{Ticket: text, Lease: lease}, nil
}

// issue returns the ticket of a hold. A program that has missed the first answer needs it
// most after the hold was let go.
func (s *session) issue(ctx context.Context, w *wish) (string, error) {
	t, err := w.hold.Ticket(ctx, s.refresh)
	var text string
	if err == nil {
		text = newTicket(s.all.cluster, w.lock, t, w.hold).encode()
	}
	s.all.mu.Lock()
	defer s.all.mu.Unlock()
	if w.ticket = cmp.Or(w.ticket, text); w.ticket != "" && errors.Is(err, fault.ErrLetGo) {
		err = nil
	}
	return w.ticket, err
}

// Resume implements conchv1connect.LocksHandler. An attempt is a request of its session like
// any other, so a repeated call joins the first one.
func (l *locks) Resume(ctx context.Context, r *conchv1.ResumeRequest) (*conchv1.ResumeResponse, error) {
	s, err := l.sessions.find(ctx, r.GetSession(), r.GetAskedNs())
	if err != nil {
		return nil, refuse(err)
	}
	attempt, err := s.checkResume(r)
	if err != nil {
		return nil, err
	}
	c, err := s.call(attempt)
	if err != nil {
		return nil, refuse(err)
	}
	answer, err := awaitAnswer(ctx, func(answer func(*conchv1.AcquireResponse, error)) func(error) {
		c.answer = answer
		c.await(nil)
		return c.leave
	})
	if err == nil {
		err = refuse(c.w.explain(c.w.hold.Err()))
	}
	return &conchv1.ResumeResponse{Lease: answer.GetLease()}, err
}

// checkResume turns a call into a request, or says what is wrong with it.
func (s *session) checkResume(r *conchv1.ResumeRequest) (ask, error) {
	lock, err := algo.LockName(r.GetLock())
	if err != nil {
		return ask{}, invalid("%v", err)
	}
	label := cmp.Or(printable(r.GetLabel()), s.label)
	t, badTicket := parseTicket(r.GetTicket(), s.all.cluster, lock)
	kept, badShare := shareOf(r.GetShare())
	if err := cmp.Or(badTicket, badShare, checkText("label", label), checkText("trace", r.GetTrace())); err != nil {
		return ask{}, err
	}
	had := algo.Share{Take: t.Take, Of: t.Of}
	share := cmp.Or(kept, had)
	switch {
	case r.GetMove() == 0:
		return ask{}, invalid("move is missing: number the attempts to resume a hold from 1")
	case !had.Whole() && share != had:
		return ask{}, invalid("share: the hold already shares its lock, and cannot change its share: leave it out")
	}
	m := t.move(r.GetMove(), share)
	m.Renewed = s.refresh
	return ask{
		id: reservedID(lock, m.Ticket), lock: lock, typed: r.GetLock(), asked: r.GetAskedNs(),
		options: locker.Request{Share: share, Label: label, Trace: r.GetTrace(), Leads: r.GetLeads()},
		ticket:  r.GetTicket(), move: m, first: min(r.GetSequence(), math.MaxUint64-1) + 1,
	}, nil
}

// reservedID returns a request id that is too long for programs to choose.
func reservedID(lock string, of any) string { return fmt.Sprintf("%*q %v", maxRequestID, lock, of) }

// released reports whether w resumes a hold that the program has released meanwhile, or before
// the call arrived. The caller holds all.mu.
func (s *session) released(w *wish) bool {
	return w.move != nil && s.past.check(reservedID(w.lock, w.move.Number), 0, false) != nil
}

// supersede makes room for the hold that w has resumed, unless the session has it by a later
// move. The node has already let go of the earlier one. The caller holds all.mu.
func (s *session) supersede(w *wish) bool {
	other := s.wishOf(w.lock, w.move.Number)
	if other == nil {
		return true
	}
	if other.move != nil && other.move.Move > w.move.Move {
		return false
	}
	s.remove(other)
	return true
}

// These are the reasons to let a hold go, for the trace.
const (
	reasonStop    = "its peer is stopping"
	reasonSilence = "its program is silent"
)

// letGo stops renewing a hold with a ticket. It stays in the session, so that KeepAlive can
// tell the program.
func (s *session) letGo(w *wish, reason string) {
	w.hold.Abandon(reason)
	s.all.mu.Lock()
	w.letGo = true
	s.all.mu.Unlock()
	s.all.signal()
}

// Outlived reports whether a program may still rely on a hold that this peer has carried. A
// peer without a directory must tell its next run so: see conch.Config.Crashed.
func (s *Server) Outlived() bool {
	a := s.sessions
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.clock() < a.outlived
}
