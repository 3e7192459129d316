package env

import (
	"github.com/conchlock/conch/internal/board"
	"github.com/conchlock/conch/internal/join"
	"github.com/conchlock/conch/internal/locker"
	"github.com/conchlock/conch/internal/node"
	"github.com/conchlock/conch/internal/records"
	"github.com/conchlock/conch/internal/voters"
)

// Sealed holds a value that only this module can reach. A public type embeds it under an
// unexported alias, which adds nothing to its API or its documentation.
type Sealed[T any] struct{ value T }

func (s *Sealed[T]) slot() *T { return &s.value }

// Linters do not see that the functions below call slot through a generic interface.
var _ = (*Sealed[any]).slot

// Open returns the value that is sealed in v.
func Open[T any](v interface{ slot() *T }) T { return *v.slot() }

// Seal stores a value in v. Where it can, a caller names the embedded field, so that linters see
// its use.
func Seal[T any](v interface{ slot() *T }, value T) { *v.slot() = value }

// On returns a copy of a conch.Config or a client.Config that runs in the given environment
// instead of on the machine:
//
//	c, err := client.New(env.On(cfg, env.Client{Clock: now, Dial: dial}))
func On[Config any, Env Peer | Client, P interface {
	*Config
	slot() **Env
}](cfg Config, on Env) Config {
	Seal(P(&cfg), &on)
	return cfg
}

// Parts is what is sealed in a conch.Peer: the parts that its service and tests use. Status is
// conch.Status, which this package cannot import.
type Parts[Status any] struct {
	Env     Peer
	Node    *node.Node
	Queue   locker.Queue
	Board   board.Source
	Records *records.Cluster
	Voters  *voters.Cluster
	Member  *join.Member // nil unless the cluster pins keys
	// Standing returns the status of the peer without its locks, which may be many.
	Standing func() Status
}
