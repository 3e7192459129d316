package locker

import (
	"cmp"
	"context"
	"slices"

	"github.com/conchlock/conch/algo"
)

// Mutex is what a conch.Mutex is made of. That type is declared by this one, so package
// client makes its mutexes by a conversion, and package conch exports nothing for it.
type Mutex struct {
	from  Locker
	name  string
	wrong error
	usual []func(*Options) // of all its callers
}

// NewMutex returns the lock of that name, as it was typed.
func NewMutex(from Locker, name string) *Mutex {
	name, err := algo.LockName(name)
	return &Mutex{from: from, name: name, wrong: err}
}

// With returns the same lock, whose callers have these options, and what is wrong with them.
func (m *Mutex) With(wrong error, options ...func(*Options)) *Mutex {
	c := *m
	c.usual = append(slices.Clip(m.usual), options...)
	c.wrong = cmp.Or(m.wrong, wrong)
	return &c
}

// HasUsual reports whether there are options of all callers.
func (m *Mutex) HasUsual() bool { return len(m.usual) > 0 }

// Usual sets the options of all callers.
func (m *Mutex) Usual(o *Options) {
	for _, set := range m.usual {
		set(o)
	}
}

// From returns who gives the lock.
func (m *Mutex) From() Locker { return m.from }

// Held is what a conch.Hold is made of, for the same reason.
type Held struct {
	lock string
	hold Hold
	from Locker
}

// NewHeld returns a hold of the lock.
func (m *Mutex) NewHeld(hold Hold) *Held { return &Held{m.name, hold, m.from} }

// heldKey is the key in a context of the holds within which it is used, a []*Held.
type heldKey struct{}

// Within returns a context for what is done while the lock is held.
func (h *Held) Within(ctx context.Context) context.Context {
	around, _ := ctx.Value(heldKey{}).([]*Held)
	return context.WithValue(ctx, heldKey{}, append(slices.Clip(around), h))
}

// Holds reports that a context is used by somebody who holds the lock already, and would wait
// for itself. A context without an end does not end with the hold: what it is used for may go on
// after that.
func (m *Mutex) Holds(ctx context.Context) bool {
	if ctx.Done() == nil {
		return false
	}
	around, _ := ctx.Value(heldKey{}).([]*Held)
	return slices.ContainsFunc(around, func(h *Held) bool {
		return h.from == m.from && h.lock == m.name && h.hold.Context().Err() == nil
	})
}

// Lock returns the name of the lock.
func (h *Held) Lock() string { return h.lock }

// Hold returns what the lock is held by.
func (h *Held) Hold() Hold { return h.hold }

// Name returns the lock's name in the spelling that all share, and what is wrong with it.
func (m *Mutex) Name() (string, error) { return m.name, m.wrong }
