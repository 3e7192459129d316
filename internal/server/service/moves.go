package service

import (
	"cmp"
	"context"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/server/session"
	"github.com/conchlock/conch/internal/sys/label"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// Ticket implements conchv1connect.LocksHandler.
func (l *locks) Ticket(ctx context.Context, r *conchv1.TicketRequest) (*conchv1.TicketResponse, error) {
	s, lock, err := l.findHolder(ctx, r, r.GetAskedNs())
	if err != nil {
		return nil, err
	}
	text, lease, err := s.Ticket(ctx, lock, algo.Token(r.GetToken()), func(m locker.Move) string { return newTicket(l.cluster, lock, m).encode() })
	if err != nil {
		return nil, refuse(err)
	}
	return &conchv1.TicketResponse{Ticket: text, Lease: encodeLease(lease)}, nil
}

// Resume implements conchv1connect.LocksHandler. An attempt is a request of its session like
// any other, so a repeated call joins the first one.
func (l *locks) Resume(ctx context.Context, r *conchv1.ResumeRequest) (*conchv1.ResumeResponse, error) {
	s, err := l.sessions.Find(r.GetSession(), l.access.who(ctx), r.GetAskedNs())
	if err != nil {
		return nil, refuse(err)
	}
	attempt, err := decodeResume(r, l.cluster)
	if err != nil {
		return nil, err
	}
	lease, err := awaitLease(ctx, func(answer func(session.Lease, error)) func(error) { return s.Acquire(attempt, 0, answer) })
	if err != nil {
		return nil, refuse(err)
	}
	return &conchv1.ResumeResponse{Lease: encodeLease(lease)}, nil
}

// decodeResume turns a call into a request, or says what is wrong with it.
func decodeResume(r *conchv1.ResumeRequest, cluster string) (session.Request, error) {
	lock, err := algo.LockName(r.GetLock())
	if err != nil {
		return session.Request{}, invalid("%v", err)
	}
	cleaned := label.Clean(r.GetLabel())
	t, badTicket := parseTicket(r.GetTicket(), cluster, lock)
	kept, badShare := shareOf(r.GetShare())
	if err := cmp.Or(badTicket, badShare, checkText("label", cleaned), checkText("trace", r.GetTrace())); err != nil {
		return session.Request{}, err
	}
	had := algo.Share{Take: t.Take, Of: t.Of}
	share := cmp.Or(kept, had)
	switch {
	case r.GetMove() == 0:
		return session.Request{}, invalid("move is missing: number the attempts to resume a hold from 1")
	case !had.Whole() && share != had:
		return session.Request{}, invalid("share: the hold already shares its lock, and cannot change its share: leave it out")
	}
	return session.Request{
		Lock: lock, Spelling: r.GetLock(), Asked: r.GetAskedNs(),
		Options: locker.Request{Share: share, Label: cleaned, Trace: r.GetTrace(), Leads: r.GetLeads(), Supervised: r.GetSupervised()},
		Move:    t.move(r.GetMove(), share), Ticket: r.GetTicket(), Sequence: r.GetSequence(),
	}, nil
}
