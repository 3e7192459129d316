package service

import (
	"cmp"
	"context"
	"errors"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/access/rules"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/peer/audit"
	"github.com/conchlock/conch/internal/server/inbound"
	"github.com/conchlock/conch/internal/server/session"
	"github.com/conchlock/conch/internal/sys/label"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// decodeClaim returns what a request says about reservations.
func decodeClaim(ctx context.Context, r *conchv1.AcquireRequest, share algo.Share) (c reservation.Claim, err error) {
	switch purpose := r.GetPurpose(); {
	case purpose == conchv1.Purpose_PURPOSE_UNSPECIFIED && r.GetOwner() == "":
		return c, nil
	case purpose < conchv1.Purpose_PURPOSE_BEGIN || purpose > conchv1.Purpose_PURPOSE_STEP:
		return c, invalid("purpose: an owner needs PURPOSE_BEGIN, PURPOSE_VISIT or PURPOSE_STEP")
	case !share.Whole():
		return c, invalid("share: an owner needs the whole lock, so leave share out")
	}
	if c.Owner, err = reservation.OwnerName(r.GetOwner()); err != nil {
		return c, invalid("%v", err)
	}
	c.Purpose, c.Client = reservation.Purpose(r.GetPurpose()), reserverOf(ctx)
	return c, nil
}

// reserverOf names a caller for the quota and the log. A reservation outlives its process, so that is
// the identity if there is one.
func reserverOf(ctx context.Context) string {
	conn := connOf(ctx)
	return cmp.Or(conn.identity().String(), inbound.Origin(conn.Conn))
}

// mayTake returns the canonical name of a lock, if the caller may take that lock.
func (l *locks) mayTake(ctx context.Context, typed string) (string, error) {
	lock, err := algo.LockName(typed)
	if err != nil {
		return "", invalid("%v", err)
	}
	return lock, l.access.check(ctx, rules.Take, lock)
}

// AllowReservations implements conchv1connect.LocksHandler.
func (l *locks) AllowReservations(ctx context.Context, r *conchv1.AllowReservationsRequest) (*conchv1.AllowReservationsResponse, error) {
	by := audit.Author{By: cmp.Or(label.Clean(r.GetBy()), "a client"), Identity: connOf(ctx).identity().String()}
	ctx, cancel, err := l.access.begin(ctx, l.ctx, func(ctx context.Context) error {
		_, err := l.mayTake(ctx, r.GetLock())
		return cmp.Or(err, checkText("by", by.By))
	})
	if err != nil {
		return nil, err
	}
	defer cancel()
	return &conchv1.AllowReservationsResponse{}, refuse(l.peer.AllowReservationsFor(ctx, by, r.GetLease().AsDuration(), r.GetTry()))
}

// decodeChange returns the change that an owner asks for.
func decodeChange(r *conchv1.ReserveRequest) (c reservation.Change, err error) {
	if r.GetAction() < conchv1.ReserveRequest_ACTION_BEGIN || r.GetAction() > conchv1.ReserveRequest_ACTION_REMOVE {
		return c, invalid("action: use ACTION_BEGIN, ACTION_RENEW or ACTION_REMOVE")
	}
	if c.Owner, err = reservation.OwnerName(r.GetOwner()); err != nil {
		return c, invalid("%v", err)
	}
	c.Action, c.Length, c.Final = reservation.Action(r.GetAction()), r.GetLength().AsDuration(), r.GetFinal()
	c.Reason, c.Lost = reasonOf(r.GetReason()), r.GetLosing()
	if c.Final && c.Action != reservation.Remove {
		return c, invalid("final: leave it out, or use ACTION_REMOVE")
	}
	return c, refuse(c.Check())
}

// Reserve implements conchv1connect.LocksHandler.
func (l *locks) Reserve(ctx context.Context, r *conchv1.ReserveRequest) (*conchv1.ReserveResponse, error) {
	lock, err := l.mayTake(ctx, r.GetLock())
	if err != nil {
		return nil, err
	}
	change, err := decodeChange(r)
	if err != nil {
		return nil, err
	}
	switch {
	case r.GetSession() != "":
		err = l.withHold(ctx, r, func(ctx context.Context, h session.Hold) error { return h.Reserve(ctx, change) })
	case change.Action == reservation.Begin:
		err = reservation.ErrNotToBegin
	default:
		change.By = cmp.Or(reserverOf(ctx), "a client")
		err = l.peer.ReserveInStep(ctx, lock, algo.Token(r.GetToken()), change)
	}
	if errors.Is(err, reservation.ErrNotToBegin) {
		return nil, invalid("action: ACTION_BEGIN needs the session and the token of a hold with PURPOSE_BEGIN and the same owner")
	}
	return &conchv1.ReserveResponse{}, refuse(err)
}
