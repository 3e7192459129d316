package service

import (
	"cmp"
	"context"

	"github.com/conchlock/conch/internal/access/rules"
	"github.com/conchlock/conch/internal/peer/records"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// Prune implements conchv1connect.RecordsHandler.
func (e *editor) Prune(ctx context.Context, r *conchv1.PruneRequest) (*conchv1.PruneResponse, error) {
	p := records.Pruning{Prefix: r.GetPrefix(), Notes: r.GetNotes(), Jobs: r.GetJobs(), OlderThan: r.GetOlderThan().AsDuration(), DryRun: r.GetDryRun(), Released: r.GetReleased()}
	by := authorOf(ctx, r.GetAuthor())
	if err := cmp.Or(p.Check(), by.Check()); err != nil {
		return nil, invalid("%v", err)
	}
	ctx, cancel, err := e.access.begin(ctx, e.ctx, e.access.checkNamed)
	if err != nil {
		return nil, err
	}
	defer cancel()
	who := e.access.who(ctx)
	pruned, err := e.cluster.PruneFor(ctx, p, by, records.Permit{
		Sees:  func(lock string) bool { return e.access.allows(who, rules.See, lock) },
		Takes: func(lock string) error { return e.access.check(ctx, rules.Take, lock) },
	})
	return &conchv1.PruneResponse{Removed: uint32(pruned.Removed), Busy: uint32(pruned.Busy)}, refuse(err)
}
