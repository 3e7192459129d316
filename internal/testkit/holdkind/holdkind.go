// Package holdkind makes the kind of hold a parameter of a test.
//
//	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
//		c := kind.Cluster(t, 3)
//		hold, err := kind.Mutex(t, c.Peer("a"), "x").Lock(t.Context())
package holdkind

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
)

// Kind is a kind of exclusive hold.
type Kind string

// The kinds of hold.
const (
	Plain Kind = "plain"
	Lease Kind = "lease" // a hold with a long lease of Length
	Step  Kind = "step"  // a step of Owner, who has reserved the lock for Length
)

const (
	// Length is the lease that the README recommends.
	Length = 5 * time.Minute
	// Owner owns all steps, so they wait for each other as plain holds do.
	Owner = "build-17"
)

// Each runs a subtest for each kind. A subtest may call t.Parallel.
func Each(t *testing.T, test func(t *testing.T, kind Kind)) {
	t.Helper()
	for _, kind := range []Kind{Plain, Lease, Step} {
		t.Run(string(kind), func(t *testing.T) { test(t, kind) })
	}
}

// Virtual is Each with a synctest bubble for each subtest.
func Virtual(t *testing.T, test func(t *testing.T, kind Kind)) {
	t.Helper()
	Each(t, func(t *testing.T, kind Kind) { synctest.Test(t, func(t *testing.T) { test(t, kind) }) })
}

// Cluster starts n peers in memory that offer the kind. Only "a", "b" and "c" vote. Use virtual time.
func (k Kind) Cluster(t testing.TB, n int, configure ...func(*conch.Config)) *conchtest.Cluster {
	t.Helper()
	if k == Plain {
		return conchtest.New(t, n, append(configure, func(cfg *conch.Config) { cfg.Voters = []string{"a", "b", "c"}[:min(n, 3)] })...)
	}
	c := conchtest.NewInvited(t, n, append(configure, func(cfg *conch.Config) { cfg.NoVote = cfg.Name > "c" })...)
	// The first reservation changes the cluster's configuration, which takes some TTLs.
	Step.Mutex(t, c.Peer("a"), "first")
	Step.Release(t, c.Peer("a"), "first")
	c.Settle()
	return c
}

// Options returns the options that ask for the kind. A step also needs a reservation; see Mutex.
func (k Kind) Options() []conch.Option {
	return map[Kind][]conch.Option{Lease: {conch.WithLease(Length)}, Step: {conch.WithOwner(Owner)}}[k]
}

// Flags is Options for conch lock and conch hold.
func (k Kind) Flags() []string {
	return map[Kind][]string{Lease: {"--lease", Length.String()}, Step: {"--owner", Owner}}[k]
}

// Mutex returns a lock whose holds are of the kind. For steps, Mutex first reserves the lock, which
// keeps other kinds out until Release.
func (k Kind) Mutex(t testing.TB, at conch.Locks, name string) *conch.Mutex {
	t.Helper()
	m := at.Mutex(name)
	if k == Step {
		if err := m.Reservation(Owner).Acquire(t.Context(), Length); err != nil {
			t.Errorf("cannot reserve the lock for a step: %v", err)
		}
	}
	return m.With(k.Options()...)
}

// Release ends the reservation that Mutex has made, if any.
func (k Kind) Release(t testing.TB, at conch.Locks, name string) {
	t.Helper()
	if k == Step {
		if _, err := at.Mutex(name).Reservation(Owner).Release(t.Context()); err != nil {
			t.Errorf("cannot release the lock after a step: %v", err)
		}
	}
}

// Locks returns a peer or a client whose method Mutex is that of the kind.
func (k Kind) Locks(t testing.TB, at conch.Locks) conch.Locks { return locks{at, t, k} }

type locks struct {
	conch.Locks
	t    testing.TB
	kind Kind
}

func (l locks) Mutex(name string) *conch.Mutex { return l.kind.Mutex(l.t, l.Locks, name) }

// Outlives returns how much longer than a plain hold this kind may outlive its holder.
func (k Kind) Outlives() time.Duration { return map[Kind]time.Duration{Lease: Length}[k] }

// AskError returns the error of AskHolder, which is nil unless the kind cannot be asked.
func (k Kind) AskError() error { return map[Kind]error{Lease: conch.ErrSilent}[k] }
