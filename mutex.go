package conch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/fence"
	"github.com/conchlock/conch/internal/locker"
	"github.com/conchlock/conch/internal/node"
	"github.com/conchlock/conch/view"
)

// Errors to compare with errors.Is.
var (
	// ErrClosed is returned if the peer is closed, or was closed while the call was
	// waiting. The operation did not happen. It is also the cause with which the
	// context of a hold ends when its peer is closed.
	ErrClosed = node.ErrClosed
	// ErrLost means that a hold ended before it was unlocked. It is the cause with
	// which the context of a lost hold ends.
	ErrLost = node.ErrLost
	// ErrNotAcquired is returned by TryLock if it did not get the lock.
	ErrNotAcquired = errors.New("lock not acquired")
	// ErrUnlocked is returned by Unlock if the hold was already unlocked.
	ErrUnlocked = errors.New("the hold was already unlocked")
)

// Token is a fencing token. It is larger than the tokens of all earlier holds of the
// same lock, including those before a restart, and less than 2^53. Pass it to the
// resource that the lock protects, and let the resource refuse every token smaller than
// the largest it has seen. Package fence implements this check.
type Token = fence.Token

// Mutex is a named lock of the cluster. All mutexes with the same name are the same
// lock, however many there are and at whichever peers. Its methods are safe for
// concurrent use, and each call of Lock waits separately.
type Mutex locker.Mutex

// Mutex returns the lock with the given name, 1 to 200 bytes of printable UTF-8. Names
// are case-sensitive. White space at either end is ignored, and so are different
// encodings of the same accented character.
//
// Locks need not be created or removed, and an unused lock costs nothing. The
// exception is token-ring, where the token of each lock takes about 200 bytes at each
// of a few peers. Up to 16384 locks can be held or waited for at one peer at the same
// time.
func (p *Peer) Mutex(name string) *Mutex { return (*Mutex)(locker.NewMutex((*own)(p), name)) }

// inner returns what m is made of.
func (m *Mutex) inner() *locker.Mutex { return (*locker.Mutex)(m) }

// own is the peer in this process, as a mutex sees it.
type own Peer

// Acquire implements locker.Locker.
func (o *own) Acquire(ctx context.Context, lock string, options locker.Options) (locker.Hold, error) {
	if tell := options.Progress; tell != nil {
		id := cmp.Or(options.ID, locker.NewID())
		options.ID = id
		defer tell.Report(func(ctx context.Context) {
			(*Peer)(o).Watch(ctx, lock, func(v view.View) error {
				l := v.Lock(lock)
				tell(l.Place(v.Peer, id), l)
				return nil
			})
		})()
	}
	from := o.asks()
	h, err := o.node.Acquire(ctx, lock, aboutOf(options))
	o.answered(lock, from, err)
	if err != nil {
		return nil, err // not a nil *node.Hold
	}
	return h, nil
}

// Begin is Acquire for package service, which has no goroutine for each caller: if this one has
// to wait, the function does the rest, and has to be called.
func (o *own) Begin(lock string, options locker.Options) (locker.Hold, func(context.Context) (locker.Hold, error), error) {
	from := o.asks()
	done := func(h *node.Hold, err error) (locker.Hold, error) {
		o.answered(lock, from, err)
		if err != nil {
			return nil, fmt.Errorf("conch: lock %q: %w", lock, err)
		}
		return h, nil
	}
	h, wait, err := o.node.Begin(lock, aboutOf(options))
	if wait != nil {
		return nil, func(ctx context.Context) (locker.Hold, error) { return done(wait(ctx)) }, nil
	}
	hold, err := done(h, err)
	return hold, nil, err
}

// asks returns when a caller has asked for a lock, if an observer wants to know.
func (o *own) asks() (from time.Time) {
	if o.observer != nil {
		from = time.Now()
	}
	return from
}

// answered tells the observer, if there is one, how it went.
func (o *own) answered(lock string, from time.Time, err error) {
	if o.observer == nil {
		return
	}
	e := Event{Kind: Entered, Lock: lock, Took: time.Since(from)}
	if err != nil {
		e.Kind = GaveUp
	}
	o.observer.Observe(e)
}

func aboutOf(o locker.Options) node.About {
	return node.About{Share: o.Share, Label: o.Label, Trace: o.Trace, ID: o.ID, Lost: o.Lost, News: o.News}
}

// Busy implements locker.Locker.
func (o *own) Busy(_ context.Context, lock string) (bool, error) { return o.node.Busy(lock), nil }

// Option is an option for acquiring a lock.
type Option func(*locker.Options)

// WithLabel describes the caller and its purpose to anyone who asks who holds the lock.
// The text is printable UTF-8 of at most MaxLabel bytes.
func WithLabel(text string) Option {
	return func(o *locker.Options) { o.Label = text }
}

// WithTrace names the span in which the caller waits for the lock and holds it, in the
// format of the traceparent header of W3C Trace Context. Others can see it, so the span
// of a waiter can be linked to that of the holder that delayed it. It has at most
// MaxLabel bytes.
func WithTrace(traceparent string) Option {
	return func(o *locker.Options) { o.Trace = traceparent }
}

// WithProgress makes Lock report what the caller is waiting for. It calls f with the
// caller's place in the queue, counted from 1, or 0 if it is not known, and with what
// is known about the lock.
//
// The first call comes after a short wait. Further calls follow whenever something
// changes, at most 20 times a second. They come one at a time, from another goroutine.
// Lock returns only when the last one has returned, so f must not wait for the lock. If
// the option is given twice, both functions are called.
//
// With Once or Every, f is also called while the caller has the lock and waits to hear whether
// the run is done. The holder then has no Peer.
func WithProgress(f func(place int, l view.Lock)) Option {
	return func(o *locker.Options) {
		before := o.Progress
		if before == nil {
			o.Progress = f
			return
		}
		o.Progress = func(place int, l view.Lock) {
			before(place, l)
			f(place, l)
		}
	}
}

// MaxLabel is the maximum length of a label, in bytes.
const MaxLabel = algo.MaxLockName

// With returns the same lock with options that apply to every call of its Lock, TryLock and
// Do, for example to use it with LockAll.
func (m *Mutex) With(options ...Option) *Mutex {
	c := m.inner()
	for _, o := range options {
		c = c.With(nil, o)
	}
	return (*Mutex)(c)
}

// Name returns the lock's name in its normalized spelling.
func (m *Mutex) Name() string {
	name, _ := m.inner().Name()
	return name
}

// Lock waits until the caller holds the lock. Callers at the same peer are served in
// the order of their calls, and peers in the order that the algorithm defines.
//
// If ctx ends first, the caller does not hold the lock. The error then wraps the cause
// of ctx and names the peers that the call was waiting for. After Lock has returned,
// ctx has no effect on the hold.
func (m *Mutex) Lock(ctx context.Context, options ...Option) (*Hold, error) {
	return m.lock(ctx, options, false)
}

// lock is Lock, and what TryLock does when nobody here is in its way.
func (m *Mutex) lock(ctx context.Context, options []Option, try bool) (*Hold, error) {
	name, err := m.inner().Name()
	if err != nil {
		return nil, fmt.Errorf("conch: %w", err)
	}
	if m.inner().Holds(ctx) {
		err := fmt.Errorf("conch: lock %q: the caller holds it already, and would wait for itself: unlock it first", name)
		if try {
			err = fmt.Errorf("%w: %w", err, ErrNotAcquired)
		}
		return nil, err
	}
	o := locker.Options{Try: try}
	if len(options) > 0 || m.inner().HasUsual() {
		if o, err = m.chosen(o, options); err != nil {
			return nil, fmt.Errorf("conch: lock %q: %w", name, err)
		}
	}
	acquire := m.inner().From().Acquire
	if o.Key != "" {
		acquire = m.begin
	}
	h, err := acquire(ctx, name, o)
	if err != nil {
		return nil, fmt.Errorf("conch: lock %q: %w", name, err)
	}
	return (*Hold)(m.inner().NewHeld(h)), nil
}

// chosen is what the options of the mutex and of a call make of o. It is a function of its own so
// that calls without options allocate none.
func (m *Mutex) chosen(o locker.Options, options []Option) (locker.Options, error) {
	m.inner().Usual(&o)
	for _, set := range options {
		set(&o)
	}
	switch {
	case o.Wrong != nil:
		return o, o.Wrong
	case o.Key != "" && !o.Share.Whole():
		return o, errors.New("Once and Every need the whole lock, because several that share it could run at a time: use a Mutex")
	}
	if err := algo.CheckText("label", o.Label); err != nil {
		return o, err
	}
	return o, algo.CheckText("trace", o.Trace)
}

// share returns how much of the lock its callers take.
func (m *Mutex) share() algo.Share {
	var o locker.Options
	m.inner().Usual(&o)
	return o.Share
}

// tryFor is how long TryLock asks. Peers that do not want to give the lock away
// do not say so, they say nothing; this is many round trips of any network in
// which locks make sense.
const tryFor = 500 * time.Millisecond

// TryLock tries to get the lock and gives up soon: at once if another caller at this
// peer holds the lock or waits for it, otherwise after half a second, or when ctx ends.
// The error then wraps ErrNotAcquired.
func (m *Mutex) TryLock(ctx context.Context, options ...Option) (*Hold, error) {
	busy, err := m.inner().From().Busy(ctx, m.Name())
	switch {
	case err != nil:
		return nil, fmt.Errorf("conch: lock %q: %w", m.Name(), err)
	case busy && m.share().Whole(): // else who has it need not be in the way
		return nil, fmt.Errorf("conch: lock %q is in use at this peer: %w", m.Name(), ErrNotAcquired)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, tryFor, ErrNotAcquired)
	defer cancel()
	h, err := m.lock(ctx, options, true)
	if err != nil && ctx.Err() != nil && !errors.Is(err, ErrNotAcquired) && !errors.Is(err, ErrDone) {
		err = fmt.Errorf("%w: %w", ErrNotAcquired, err)
	}
	return h, err
}

// Do calls f while holding the lock. f should stop when its context ends, and should
// pass the token to the resource that the lock protects. Do returns the error of f,
// joined with ErrLost or ErrClosed if the hold ended before f returned.
//
// With Once or Every, Do also records the run if f returns nil. If that fails, the error
// says so, and the next call runs f again.
func (m *Mutex) Do(ctx context.Context, f func(ctx context.Context, token Token) error, options ...Option) error {
	hold, err := m.Lock(ctx, options...)
	if err != nil {
		return err
	}
	return hold.do(ctx, func(ctx context.Context) error { return f(ctx, hold.Token()) })
}

// do is Run, and unlocks when f has returned.
func (h *Hold) do(ctx context.Context, f func(ctx context.Context) error) error {
	unlocked := false
	defer func() {
		if !unlocked { // f panicked
			h.Unlock()
		}
	}()
	err := h.Run(ctx, f)
	unlocked = true
	return errors.Join(err, h.Unlock())
}

// Run calls f as Mutex.Do does, but does not unlock. The context of f ends with ctx or the hold.
// With Once or Every, Run records the run if f returns nil.
func (h *Hold) Run(ctx context.Context, f func(ctx context.Context) error) error {
	within, cancel := context.WithCancelCause((*locker.Held)(h).Within(ctx))
	defer cancel(nil)
	defer context.AfterFunc(h.Context(), func() { cancel(context.Cause(h.Context())) })()
	err := f(within)
	if err == nil && h.isRun() {
		err = h.Complete(h.Context())
	}
	return err
}

// Hold is a lock that is held. Its methods are safe for concurrent use.
type Hold locker.Held

// inner returns what holds the lock.
func (h *Hold) inner() locker.Hold { return (*locker.Held)(h).Hold() }

// Lock returns the name of the lock.
func (h *Hold) Lock() string { return (*locker.Held)(h).Lock() }

// Token returns the hold's fencing token.
func (h *Hold) Token() Token { return Token(h.inner().Token()) }

// Deadline returns when the lease of the hold ends, or the zero time if it has no
// lease. The peer renews the lease as long as the hold lasts and enough other peers can
// be reached, so later calls return later times. The context of the hold ends slightly
// before the deadline, by a sixteenth of the TTL but at most 100 ms, to leave time to
// stop.
func (h *Hold) Deadline() time.Time { return h.inner().Deadline() }

// Context returns a context that ends when the hold does. Its cause is context.Canceled
// after Unlock, ErrClosed if the peer was closed, and ErrLost if the hold was lost. A
// lost hold's context ends shortly before the lease can end.
//
// If the whole process or machine was paused, the context ends at most one second after
// the program runs again. Until then the program cannot tell that it has lost the lock,
// but the resource can, by the token.
//
// Whoever asks for the lock once more with this context would wait for itself, and gets an
// error instead.
func (h *Hold) Context() context.Context { return (*locker.Held)(h).Within(h.inner().Context()) }

// Asked returns a channel that is closed when someone asks the holder to release the
// lock (Peer.AskHolder, conch ask) or ends the hold (Peer.EndHold). A request alone has
// no effect on the hold. A holder that can stop early should watch this channel.
func (h *Hold) Asked() <-chan struct{} { return h.inner().Asked() }

// AskedBy returns who made the latest such request, and why. Both are empty if there
// was none.
func (h *Hold) AskedBy() (by, reason string) { return h.inner().AskedBy() }

// Unlock ends the hold and passes the lock to the next waiter. It returns ErrUnlocked
// if the hold was already unlocked, and ErrClosed or ErrLost if it ended earlier for
// that reason.
//
// Call Unlock even if the hold was lost. The lock is then free at once, and not only
// when the lease ends.
func (h *Hold) Unlock() error {
	err := h.inner().Release()
	if errors.Is(err, context.Canceled) {
		err = ErrUnlocked
	}
	return err
}
