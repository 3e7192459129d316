package conch

import (
	"context"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/board"
	"github.com/conchlock/conch/internal/env"
	"github.com/conchlock/conch/internal/locker"
	"github.com/conchlock/conch/internal/records"
	"github.com/conchlock/conch/internal/voters"
)

// This function opens private parts of the package to the rest of the module, without
// adding them to the API.
func init() { //nolint:gochecknoinits // See internal/env/hooks.go.
	env.Join = func(ctx context.Context, cfg any, on env.Peer) (any, error) { return join(ctx, cfg.(Config), on) }
	env.Of = func(peer any) env.Peer { return peer.(*Peer).env }
	env.Standing = func(peer any) any { return peer.(*Peer).status(peer.(*Peer).node.Standing()) }
	env.TTL = func(peer any) func() algo.Duration { return peer.(*Peer).node.TTL }
	env.ClusterID = func(peer any) uint64 { return peer.(*Peer).node.ClusterID() }
	env.Queue = func(peer any) locker.Queue { return (*own)(peer.(*Peer)) }
	env.Locks = func(from locker.Source) any { return locks{from} }
	env.Board = func(peer any) board.Source { return peer.(*Peer).holders().from }
	env.Holders = func(from board.Source) any { return holders{from} }
	env.Records = func(peer any) *records.Cluster { return peer.(*Peer).records }
	env.Voters = func(peer any) *voters.Cluster { return peer.(*Peer).voters }
	env.Editor = func(from records.Source) any { return editor{from} }
	env.Crash = func(peer any, cause error) { peer.(*Peer).node.Fail(cause) }
}
