package session

import (
	"context"
	"errors"
	"fmt"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/rpc/fault"
)

var errReleased = fault.Errorf(fault.ErrLost, "this session has released the hold")

// Ticket returns the ticket of a hold, and a lease. The function encode makes the ticket's text
// from what is needed to resume the hold. The first text is kept, and returned by every later call.
func (s *Session) Ticket(ctx context.Context, lock string, token algo.Token, encode func(locker.Move) string) (string, Lease, error) {
	r, err := s.held(lock, token)
	if err != nil {
		return "", Lease{}, err
	}
	text, err := s.issue(ctx, r, encode)
	if err != nil {
		return "", Lease{}, r.explain(err)
	}
	lease, ok := s.lease(r, s.table.cfg.Clock())
	if !ok {
		return "", Lease{}, errReleased
	}
	if s.table.isStopped() {
		s.letGoForStop(r)
	}
	return text, lease, nil
}

// issue returns the ticket of a hold, even after the hold was let go. A client that has missed
// the first answer needs it most then.
func (s *Session) issue(ctx context.Context, r *request, encode func(locker.Move) string) (string, error) {
	ticket, err := r.hold.Ticket(ctx, s.program(r))
	var text string
	if err == nil {
		ticket.Share = r.hold.Share()
		text = encode(locker.Move{Ticket: ticket, Lowest: r.hold.Lowest(), Since: r.hold.Since(), Step: r.hold.IsStep(), Owner: r.Options.Claim.Owner})
	}
	s.table.mu.Lock()
	defer s.table.mu.Unlock()
	if r.Ticket == "" && text != "" {
		r.Ticket, r.issued = text, s.table.cfg.Clock()
	}
	if r.Ticket != "" && errors.Is(err, fault.ErrLetGo) {
		err = nil
	}
	return r.Ticket, err
}

// reservedID returns a request ID that is too long for clients to choose.
func reservedID(lock string, of any) string { return fmt.Sprintf("%*q %v", MaxRequestID, lock, of) }

// resumesReleased reports whether r resumes a hold that the client has released meanwhile, or
// before the call arrived. The caller holds table.mu.
func (s *Session) resumesReleased(r *request) bool {
	return r.Move != nil && s.past.check(reservedID(r.Lock, r.Move.Number), 0, false) != nil
}

// supersede makes room for the hold that r has resumed, unless the session has it by a later
// move. The node has already let go of the earlier one. The caller holds table.mu.
func (s *Session) supersede(r *request) bool {
	other := s.findHold(r.Lock, r.Move.Number)
	if other == nil {
		return true
	}
	if other.Move != nil && other.Move.Move > r.Move.Move {
		return false
	}
	s.remove(other)
	return true
}

// These are the reasons to let a hold go, for the trace.
const (
	reasonStop    = locker.PeerStopping
	reasonSilence = "its peer stopped hearing from its program"
)

// letGo stops renewing a hold with a ticket. It stays in the session, so that KeepAlive can
// tell the client.
func (s *Session) letGo(r *request, reason string) {
	r.hold.Abandon(reason)
	s.table.mu.Lock()
	r.letGo = true
	s.table.mu.Unlock()
	s.table.wakeDrain()
}

// Outlived reports whether a client may still rely on a lease that it got here for a hold with
// a ticket. Drain does not wait for such leases.
func (t *Table) Outlived() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.cfg.Clock() < t.outlived
}
