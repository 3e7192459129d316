package conch

import (
	"context"

	"github.com/conchlock/conch/view"
)

// Locks gives access to the locks of a cluster. Both *Peer and *client.Client implement
// it, so code that takes a Locks works whether the program is a peer or asks one. See Peer
// for the methods, and package conchtest for implementations to use in tests.
type Locks interface {
	Mutex(name string) *Mutex
	RWMutex(name string) *RWMutex
	Semaphore(name string, n int) *Semaphore

	Lead(ctx context.Context, name string, f func(ctx context.Context, hold *Hold) error, options ...Option) error
	Leader(ctx context.Context, name string) (view.Holder, error)
	WatchLeader(ctx context.Context, name string, tell func(view.Holder) error) error

	Look(ctx context.Context, lock string) (view.View, error)
	Watch(ctx context.Context, lock string, tell func(view.View) error) error
	WatchPeers(ctx context.Context, tell func(Status) error) error

	AskHolder(ctx context.Context, lock string, r Request) (view.Holder, error)
	EndHold(ctx context.Context, lock string, token Token, r Request) (view.Holder, error)
	EndAnyHold(ctx context.Context, lock string, r Request) (view.Holder, error)

	Close() error
}

var _ Locks = (*Peer)(nil)
