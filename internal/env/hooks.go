package env

import (
	"context"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/board"
	"github.com/conchlock/conch/internal/locker"
	"github.com/conchlock/conch/internal/records"
	"github.com/conchlock/conch/internal/voters"
)

// These functions give the rest of the module what packages conch and client do not
// export. Each is set once, by an init function in hooks.go of its package. Both import
// this package, so their types appear here as any.
var (
	// Join is conch.Join in a given environment. It takes a conch.Config and returns a
	// *conch.Peer.
	Join func(ctx context.Context, cfg any, on Peer) (any, error)
	// Of returns the environment of a *conch.Peer.
	Of func(peer any) Peer
	// Crash stops a *conch.Peer without letting it release or save anything. The peer
	// must still be closed.
	Crash func(peer any, cause error)
	// Standing returns the conch.Status of a *conch.Peer without its locks, which may be many.
	Standing func(peer any) any
	// TTL returns a function that reads the TTL in force at a *conch.Peer, without any mutex.
	TTL func(peer any) func() algo.Duration
	// ClusterID returns Status.ClusterID of a *conch.Peer, without any mutex.
	ClusterID func(peer any) uint64
	// Queue returns the source of a *conch.Peer's locks.
	Queue func(peer any) locker.Queue
	// Locks returns a value whose methods Mutex, RWMutex and Semaphore are those of a
	// *conch.Peer, for the locks of another source.
	Locks func(from locker.Source) any
	// Board returns the source of a *conch.Peer's views.
	Board func(peer any) board.Source
	// Holders returns a value whose methods for finding and steering holders are those of a
	// *conch.Peer, for another source.
	Holders func(from board.Source) any
	// Records returns how a *conch.Peer reaches the notes and job records of its cluster.
	Records func(peer any) *records.Cluster
	// Voters returns how a *conch.Peer shows and changes the configuration of its cluster.
	Voters func(peer any) *voters.Cluster
	// Editor returns a value whose methods for these are those of a *conch.Peer, for another source.
	Editor func(from records.Source) any
	// NewClient is client.New in a given environment. It takes a client.Config and
	// returns a *client.Client.
	NewClient func(cfg any, on Client) (any, error)
)
