package conch

import (
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/locker"
	"github.com/conchlock/conch/internal/node"
)

// Steered is what becomes of another peer's order to end a hold of p's.
func Steered(p *Peer, lock string, token uint64) (bool, error) {
	told, err := local{p.node, p.audit}.Steer(lock, node.Demand{Token: algo.Token(token), By: "late", Reason: "late", End: true})
	return told != nil, err
}

// LocksOf returns what makes the mutexes of a source.
func LocksOf(from locker.Source) locks { return locks{from} }
