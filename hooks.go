package conch

import (
	"context"

	"github.com/conchlock/conch/internal/env"
)

// This function opens private parts of the package to the rest of the module, without
// adding them to the API.
func init() {
	env.Join = func(ctx context.Context, cfg any, on env.Peer) (any, error) { return join(ctx, cfg.(Config), on) }
	env.Of = func(peer any) env.Peer { return peer.(*Peer).env }
	env.Crash = func(peer any, cause error) { peer.(*Peer).node.Fail(cause) }
}
