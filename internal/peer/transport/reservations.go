package transport

import (
	"context"
	"fmt"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/peer/transport/wire"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/text/words"
)

// Reserve implements wire.RecordsServer.
func (s recordsServer) Reserve(ctx context.Context, r *wire.ReserveRequest) (*wire.EditResponse, error) {
	store, err := s.asked(ctx, r.GetParty())
	if err != nil {
		return nil, err
	}
	err = store.Reserve(ctx, r.GetLock(), algo.Token(r.GetHold()), reservation.Change{
		Action:   reservation.Action(r.GetAction()),
		Selector: reservation.Selector{Owner: r.GetOwner(), Token: algo.Token(r.GetToken())},
		Length:   time.Duration(r.GetLengthNs()), Ended: r.GetEnded(), By: words.Quote(r.GetBy()),
	})
	if err != nil {
		return &wire.EditResponse{Failure: err.Error(), FailureName: fault.NameOf(err)}, nil
	}
	return &wire.EditResponse{}, nil
}

// Reservations implements wire.RecordsServer.
func (s recordsServer) Reservations(ctx context.Context, r *wire.ReservationsRequest) (*wire.ReservationsResponse, error) {
	store, err := s.asked(ctx, r.GetParty())
	if err != nil {
		return nil, err
	}
	u, err := store.Reservations(ctx, r.GetClient())
	return &wire.ReservationsResponse{Own: uint32(u.Own), Total: uint32(u.Total)}, err
}

// Reserve implements records.Store.
func (s remoteStore) Reserve(ctx context.Context, lock string, hold algo.Token, change reservation.Change) error {
	var answer *wire.EditResponse
	err := s.call(func(c wire.RecordsClient, p *wire.Party) (err error) {
		answer, err = c.Reserve(ctx, &wire.ReserveRequest{
			Party: p, Lock: lock, Hold: uint64(hold),
			Action: uint32(change.Action), Owner: change.Owner, Token: uint64(change.Token), LengthNs: int64(change.Length), Ended: change.Ended, By: change.By,
		})
		return err
	})
	switch {
	case err != nil:
		return fmt.Errorf("%s, where a step runs: %w", s.peer, err)
	case answer.GetFailure() != "":
		return fault.Named(answer.GetFailureName(), answer.GetFailure())
	}
	return nil
}

// Reservations implements records.Store.
func (s remoteStore) Reservations(ctx context.Context, client string) (u reservation.Usage, err error) {
	err = s.call(func(c wire.RecordsClient, p *wire.Party) error {
		answer, err := c.Reservations(ctx, &wire.ReservationsRequest{Party: p, Client: client})
		u = reservation.Usage{Own: int(answer.GetOwn()), Total: int(answer.GetTotal())}
		return err
	})
	return u, err
}
