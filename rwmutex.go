package conch

import (
	"cmp"
	"context"
	"fmt"

	"github.com/conchlock/conch/algo"
)

// RWMutex is a named lock of the cluster that is held either by one writer or by any number
// of readers. It is the same lock as the Mutex with its name: Mutex.Lock excludes readers,
// too. Its methods are safe for concurrent use.
//
// Callers get the lock in the order in which they asked, as far as the algorithm knows it: a
// reader does not overtake a waiting writer. A caller that already reads must release the
// lock before it can write. A writer can become a reader with Hold.Downgrade.
//
// Only the algorithm relay has shared locks. With another one, or while a voter runs a
// version of Conch without them, RLock returns an error that wraps ErrNotShared.
type RWMutex struct{ whole *Mutex }

// RWMutex returns the lock with the given name. See Peer.Mutex for names.
func (p *Peer) RWMutex(name string) *RWMutex { return &RWMutex{p.Mutex(name)} }

// Name returns the lock's name in its normalized spelling.
func (m *RWMutex) Name() string { return m.whole.Name() }

// Lock waits until the caller holds the lock alone. See Mutex.Lock.
func (m *RWMutex) Lock(ctx context.Context, options ...Option) (*Hold, error) {
	return m.whole.Lock(ctx, options...)
}

// TryLock tries to get the lock alone, and gives up soon. See Mutex.TryLock.
func (m *RWMutex) TryLock(ctx context.Context, options ...Option) (*Hold, error) {
	return m.whole.TryLock(ctx, options...)
}

// RLock waits until the caller holds the lock as a reader, possibly together with others.
// Otherwise it is like Mutex.Lock.
func (m *RWMutex) RLock(ctx context.Context, options ...Option) (*Hold, error) {
	return m.RLocker().Lock(ctx, options...)
}

// TryRLock tries to get the lock as a reader, and gives up soon. See Mutex.TryLock.
func (m *RWMutex) TryRLock(ctx context.Context, options ...Option) (*Hold, error) {
	return m.RLocker().TryLock(ctx, options...)
}

// RLocker returns a Mutex whose Lock and TryLock are RLock and TryRLock, for LockAll and for
// Mutex.Do.
func (m *RWMutex) RLocker() *Mutex { return sharing(m.whole, reading, nil) }

// reading is what a reader takes of a lock.
var reading = algo.Share{Take: 1, Of: algo.Many}

// sharing returns the same lock for callers that take only a share of it.
func sharing(m *Mutex, s algo.Share, wrong error) *Mutex {
	m = m.With(func(o *settings) { o.Share = s })
	m.wrong = cmp.Or(m.wrong, wrong)
	return m
}

// Downgrade makes a writer a reader without releasing the lock in between. Other readers get
// in, and the next writer waits for this hold, too. The token stays the same.
func (h *Hold) Downgrade() error {
	err := h.inner.Downgrade(reading)
	if err == nil {
		return nil
	}
	return lockError(h.Lock(), fmt.Errorf("downgrade: %w", publicCause(err)))
}
