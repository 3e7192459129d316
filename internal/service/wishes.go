package service

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/locker"
	"github.com/conchlock/conch/internal/rules"
)

// ask is what a client says of a wish.
type ask struct {
	id      string // of the request
	lock    string // its one name
	typed   string // as the client has written it
	denied  bool   // the rules are against it, unless it is a wish already
	options locker.Options
}

// wish is a lock that is wanted or held.
type wish struct {
	ask
	cancel  context.CancelCauseFunc // gives it up
	done    chan struct{}           // closed when hold or err is set
	hold    *conch.Hold
	err     error
	told    algo.Instant               // until when the client believes in the hold, at most
	shares  atomic.Pointer[algo.Share] // what the hold was downgraded to; nil if it was not
	lost    atomic.Bool                // the client had lost the hold when it was given back
	calls   int                        // of Acquire that are about it, now
	waiting []*call                    // those of them that wait until it is granted
}

// want opens a wish, or finds the one that has this id, and attaches the call to it.
func (s *session) want(r ask) (*wish, error) {
	w, began, err := s.find(r)
	if began != nil {
		s.begin(began, w)
	}
	return w, err
}

// find does so without asking for the lock: if the wish is new, it returns its context, and
// begin is to be called.
func (s *session) find(r ask) (*wish, context.Context, error) {
	a := s.all
	a.mu.Lock()
	defer a.mu.Unlock()
	if s.dead || s.over(s.all.clock()) { // since it was found; expire may have seen that, and be about to end it
		return nil, nil, errNoSession
	}
	if slices.Contains(s.refused, r.id) {
		return nil, nil, errGivenUp
	}
	if w := s.wishes[r.id]; w != nil {
		if w.lock != r.lock {
			return nil, nil, invalid("request_id %q is that of a wish for lock %q: take a new one for each", r.id, w.lock)
		}
		if w.options.Share != r.options.Share {
			return nil, nil, invalid("request_id %q is that of a wish for another share of lock %q: take a new one for each", r.id, w.lock)
		}
		s.attach(w)
		return w, nil, nil
	}
	switch {
	case r.denied:
		return nil, nil, errDenied
	case len(s.wishes) >= maxWishes:
		return nil, nil, errManyWishes
	case a.waits >= maxWaits:
		return nil, nil, errManyWaits
	}
	ctx, cancel := context.WithCancelCause(context.Background())
	w := &wish{ask: r, cancel: cancel, done: make(chan struct{})}
	w.options.ID, w.options.Lost, w.options.News = locker.NewID(), &w.lost, s.hears
	s.wishes[r.id] = w
	s.attach(w)
	a.waits++
	a.work.Add(1) // until answer
	return w, ctx, nil
}

// beginner is what a peer's mutexes are made of.
type beginner interface {
	Begin(lock string, o locker.Options) (locker.Hold, func(context.Context) (locker.Hold, error), error)
}

// begin asks for the lock of a wish. Only if that takes time, it does so in a goroutine.
func (s *session) begin(ctx context.Context, w *wish) {
	mutex := s.all.peer.Mutex(w.lock)
	if w.options.Try {
		go func() {
			hold, err := mutex.With(func(o *locker.Options) { *o = w.options }).TryLock(ctx)
			s.answer(ctx, w, hold, err)
		}()
		return
	}
	inner := (*locker.Mutex)(mutex)
	done := func(h locker.Hold, err error) {
		var hold *conch.Hold
		if err == nil {
			hold = (*conch.Hold)(inner.NewHeld(h))
		}
		s.answer(ctx, w, hold, err)
	}
	hold, wait, err := inner.From().(beginner).Begin(w.lock, w.options)
	if wait == nil {
		done(hold, err)
		return
	}
	go func() { done(wait(ctx)) }()
}

// answer takes note of what has become of a wish, and answers the calls that wait for it.
func (s *session) answer(ctx context.Context, w *wish, hold *conch.Hold, err error) {
	defer s.all.work.Done()
	if err == nil && !s.all.access.allows(s.owner, rules.Take, w.lock) { // the rules have changed while it waited
		hold.Unlock()
		hold, err = nil, s.all.access.refused(s.owner, rules.Take, w.lock)
	}
	s.all.mu.Lock()
	s.all.waits--
	w.hold, w.err = hold, err
	if err != nil && s.wishes[w.id] == w {
		delete(s.wishes, w.id) // the same id may be tried again
	}
	late := err == nil && ctx.Err() != nil
	if late {
		w.hold, w.err = nil, context.Cause(ctx) // nobody may be told of it
	}
	close(w.done)
	calls := w.waiting
	w.waiting = nil
	s.all.mu.Unlock()
	for _, c := range calls {
		c.finish(w.err)
	}
	if late {
		hold.Unlock() // it was given up at the very moment
	}
}

// caller returns who a wish is in views; 0 if there is none of that id.
func (s *session) caller(id string) uint64 {
	s.all.mu.Lock()
	defer s.all.mu.Unlock()
	if w := s.wishes[id]; w != nil {
		return w.options.ID
	}
	return 0
}

// giveBack ends a wish, or the hold it was granted. One of two unlocks a hold that is
// granted at this very moment: all.mu says which came first.
func (s *session) giveBack(w *wish, why error) {
	s.all.mu.Lock()
	w.cancel(why)
	hold := w.hold
	s.all.mu.Unlock()
	if hold != nil { // else wait sees to it
		hold.Unlock()
	}
}

// cancelWish gives a wish up, for good, or back what it was granted, if it was not lost.
func (s *session) cancelWish(id string, lost bool) {
	s.all.mu.Lock()
	w := s.wishes[id]
	delete(s.wishes, id)
	s.refuse(id)
	s.all.mu.Unlock()
	if w != nil {
		w.lost.Store(lost && !s.all.isClosed())
		s.giveBack(w, errGivenUp)
		s.all.signal()
	}
}

// refuse sees to it that a call which comes after its wish was given up opens none, which
// would be granted to nobody. all.mu is held.
func (s *session) refuse(id string) {
	if len(s.refused) == maxRefused {
		s.refused = slices.Delete(s.refused, 0, maxRefused/2)
	}
	s.refused = append(s.refused, id)
}

// release gives back the hold of a lock with a token, and no other. It is no loss that a
// client has none any more because the peer is about to end, and has told it so.
func (s *session) release(lock string, token conch.Token, lost bool) (found bool, err error) {
	w := s.held(lock, token)
	if w == nil {
		return false, nil
	}
	w.lost.Store(lost && !s.all.isClosed())
	err = w.hold.Unlock()
	w.cancel(errGivenUp)
	s.all.signal()
	return true, err
}

// held takes the wish with that lock and token out.
func (s *session) held(lock string, token conch.Token) *wish {
	s.all.mu.Lock()
	defer s.all.mu.Unlock()
	w := s.wishOf(lock, token)
	if w != nil {
		delete(s.wishes, w.id)
	}
	return w
}

// wishOf returns the wish with that lock and token, or nil. all.mu is held.
func (s *session) wishOf(lock string, token conch.Token) *wish {
	for _, w := range s.wishes {
		if w.lock == lock && w.hold != nil && w.hold.Token() == token {
			return w
		}
	}
	return nil
}
