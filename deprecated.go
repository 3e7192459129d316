package conch

import (
	"context"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/peer/node"
	"github.com/conchlock/conch/view"
)

// Ask calls AskHolder.
//
// Deprecated: Use [Peer.AskHolder], which takes the name of the caller and the reason
// in a Request.
func (p *Peer) Ask(ctx context.Context, lock, by, reason string) (view.Holder, error) {
	return p.AskHolder(ctx, lock, Request{By: by, Reason: reason})
}

// End calls EndHold or, with token 0, EndAnyHold.
//
// Deprecated: Use [Peer.EndHold], which takes the name of the caller and the reason in
// a Request and refuses token 0, or [Peer.EndAnyHold].
func (p *Peer) End(ctx context.Context, lock string, token Token, by, reason string) (view.Holder, error) {
	return p.holders().steer(ctx, lock, node.Demand{End: true, Token: algo.Token(token)}, Request{By: by, Reason: reason})
}

// MutexOf returns the named mutex of a client.Client.
//
// Deprecated: Use Client.Mutex of package client, or [Peer.Mutex].
func MutexOf(from locker.Source, name string) *Mutex {
	return locks{from}.Mutex(name)
}
