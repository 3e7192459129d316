package conch

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/locker"
	"github.com/conchlock/conch/internal/node"
	"github.com/conchlock/conch/view"
)

// own is the peer in this process, as a mutex sees it.
type own Peer

// Acquire implements locker.Source.
func (o *own) Acquire(ctx context.Context, lock string, r locker.Request) (locker.Hold, error) {
	r.Label = cmp.Or(r.Label, o.label)
	if tell := r.Progress; tell != nil {
		id := cmp.Or(r.ID, locker.NewID())
		r.ID = id
		defer tell.Report(func(ctx context.Context) {
			// The wait goes on without reports if the lock cannot be watched.
			_ = (*Peer)(o).Watch(ctx, lock, func(v view.View) error {
				l := v.Lock(lock)
				tell(l.Place(v.Peer, id), l)
				return nil
			})
		})()
	}
	from := o.asks()
	h, err := o.node.Acquire(ctx, lock, r)
	o.answered(lock, from, err)
	if err != nil {
		return nil, err // not a nil *node.Hold
	}
	return h, nil
}

// Begin implements locker.Queue.
func (o *own) Begin(lock string, r locker.Request) (locker.PeerHold, func(context.Context) (locker.PeerHold, error), error) {
	from := o.asks()
	done := func(h *node.Hold, err error) (locker.PeerHold, error) {
		o.answered(lock, from, err)
		if err != nil {
			return nil, lockError(lock, err)
		}
		return h, nil
	}
	h, wait, err := o.node.Begin(lock, r)
	if wait != nil {
		return nil, func(ctx context.Context) (locker.PeerHold, error) { return done(wait(ctx)) }, nil
	}
	hold, err := done(h, err)
	return hold, nil, err
}

// Resume implements locker.Queue.
func (o *own) Resume(ctx context.Context, lock string, m locker.Move, r locker.Request) (locker.PeerHold, error) {
	h, err := o.node.Resume(ctx, lock, m, r)
	if err != nil {
		return nil, lockError(lock, err)
	}
	return h, nil
}

// Look is Peer.Look.
func (o *own) Look(ctx context.Context, lock string) (view.View, error) {
	return (*Peer)(o).Look(ctx, lock)
}

// Movable implements locker.Queue.
func (o *own) Movable() error { return o.node.Movable() }

// asks returns when a caller has asked for a lock, if an observer wants to know.
func (o *own) asks() (from time.Time) {
	if o.observer != nil {
		from = time.Now()
	}
	return from
}

// answered tells the observer, if there is one, how it went.
func (o *own) answered(lock string, from time.Time, err error) {
	if o.observer == nil || errors.Is(err, node.ErrBusy) || errors.Is(err, node.ErrBehind) { // Such a caller has never waited.
		return
	}
	e := Event{Kind: Entered, Lock: lock, Took: time.Since(from)}
	if err != nil {
		e.Kind = GaveUp
	}
	o.observer.Observe(e)
}

// locks makes the mutexes of a source.
type locks struct{ from locker.Source }

// Mutex returns the lock with the given name. A wrong name is reported when it is used.
func (l locks) Mutex(name string) *Mutex {
	name, err := algo.LockName(name)
	return &Mutex{from: l.from, name: name, wrong: err}
}

// RWMutex returns the same lock for readers and writers.
func (l locks) RWMutex(name string) *RWMutex { return &RWMutex{l.Mutex(name)} }

// Semaphore returns the same lock with room for n.
func (l locks) Semaphore(name string, n int) *Semaphore { return &Semaphore{l.Mutex(name), n} }
