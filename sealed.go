package conch

import (
	"github.com/conchlock/conch/internal/board"
	"github.com/conchlock/conch/internal/env"
	"github.com/conchlock/conch/internal/locker"
	"github.com/conchlock/conch/internal/records"
)

// Other packages of this module reach these values with env.Open. Programs cannot.
type (
	sealedEnv    = env.Sealed[*env.Peer]          // in Config; nil means the machine
	sealedParts  = env.Sealed[*env.Parts[Status]] // in Peer
	sealedBinder = env.Sealed[binder]             // in Mutex
)

// seal gives the service access to the parts of a peer that has started.
func (p *Peer) seal() {
	env.Seal(&p.sealedParts, &env.Parts[Status]{
		Env: p.env, Node: p.node, Queue: (*own)(p), Board: p.holders().from, Records: p.records, Voters: p.voters, Member: p.member,
		Standing: func() Status { return p.status(p.node.Standing()) },
	})
}

// binder binds the methods that a Peer and a client.Client have in common to the sources of a
// client. It has no state, so package client takes it from a zero Mutex.
type binder struct{}

var _ = Mutex{}.sealedBinder // Linters do not see that package client uses it.

func (binder) Locks(from locker.Source) locks    { return locks{from} }
func (binder) Holders(from board.Source) holders { return holders{from} }
func (binder) Editor(from records.Source) editor { return editor{from} }
