package client

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
	"github.com/conchlock/conch/proto/conch/v1/conchv1connect"
)

// hold is one lock that is held. It implements locker.Hold.
type hold struct {
	s     *session
	wish  string // its id
	again bool   // the wish was asked for more than once: a call about it may come late
	lock  string
	token algo.Token
	low   algo.Token   // of those inside; 0 if that is token
	since algo.Instant // when it was told

	shares atomic.Bool // it leaves room for others

	// Guarded by s.mu.
	ctx      context.Context // nil until somebody asks for it
	end      context.CancelCauseFunc
	deadline algo.Instant
	term     algo.Duration // the most that was ever left
	due      algo.Instant  // when to ask for more
	why      error         // why it has ended; nil while it lasts
	asked    chan struct{} // closed when by is set; nil until somebody asks for it
	by       string        // who has asked it to give way, last
	reason   string
	changing chan struct{} // see turn; nil until somebody asks for it
}

// errSession says that a session has ended.
var errSession = errors.New("the session with the peer has ended")

// slack is by how much a lease is taken for shorter, since the clocks of two
// processes on one machine are one, but nothing is the same everywhere.
func slack(d algo.Duration) algo.Duration { return d / 500 }

// margin is the time before the end of a lease in which its holder is to stop.
func margin(ttl time.Duration) time.Duration { return min(ttl/16, 100*time.Millisecond) }

// take takes over a lease that was granted to a wish.
func (s *session) take(ctx context.Context, wish string, again bool, l *conchv1.Lease) (*hold, error) {
	h := &hold{s: s, wish: wish, again: again, lock: l.GetLock(), token: algo.Token(l.GetToken()), low: algo.Token(l.GetLowest()), since: s.c.clock()}
	s.mu.Lock()
	if s.ended {
		s.mu.Unlock()
		return nil, errSession
	}
	s.holds[h] = true
	h.extend(l, h.since)
	soon := h.due < s.wakes
	long := h.since.Sub(algo.Instant(l.GetAskedNs())) > 10*h.term
	s.mu.Unlock()
	if soon {
		s.hurry()
	}
	if long { // and what counts from the beginning of the wait is inexact
		s.refresh(ctx)
	}
	switch err := h.cause(); {
	case ctx.Err() != nil:
		h.drop(false)
		return nil, context.Cause(ctx)
	case err != nil:
		h.drop(false) // nobody has seen it
		return nil, errSession
	}
	return h, nil
}

// until is when a lease ends, by this program's clock.
func until(l *conchv1.Lease) algo.Instant {
	length := algo.Duration(l.GetLength().AsDuration())
	return algo.Instant(l.GetAskedNs()).Add(length - slack(length))
}

// extend lets it last for as long as a lease says. s.mu is held.
func (h *hold) extend(l *conchv1.Lease, now algo.Instant) {
	h.deadline = max(h.deadline, until(l))
	left := h.deadline.Sub(now)
	h.term = max(h.term, left)
	h.due = now.Add(left / 3)
}

// Token implements locker.Hold.
func (h *hold) Token() algo.Token { return h.token }

// Deadline implements locker.Hold.
func (h *hold) Deadline() time.Time {
	at, now := time.Now(), h.s.c.clock()
	h.s.mu.Lock()
	defer h.s.mu.Unlock()
	return at.Add(time.Duration(h.deadline.Sub(now)))
}

// Context implements locker.Hold.
func (h *hold) Context() context.Context {
	h.s.mu.Lock()
	defer h.s.mu.Unlock()
	h.look(h.s.c.clock())
	if h.ctx == nil {
		h.ctx, h.end = context.WithCancelCause(context.Background())
		if h.why != nil {
			h.end(h.why)
		}
	}
	return h.ctx
}

// listenAfter is how long a hold lasts before its session listens for news of it: most do
// not, and cost no call.
const listenAfter = algo.Duration(50 * time.Millisecond)

// look ends the hold a margin before its lease does, and its wish when the lease has ended:
// so long its holder may take to stop. It sees to it that it is called again. s.mu is held.
func (h *hold) look(now algo.Instant) {
	s := h.s
	if !s.holds[h] {
		return // it was given back
	}
	left := time.Duration(h.deadline.Sub(now))
	if h.why == nil {
		left -= margin(min(s.ttl, time.Duration(h.term)))
	}
	switch {
	case left > 0:
	case h.why == nil:
		h.finish(fmt.Errorf("%w: its lease ends, and %s", conch.ErrLost, notRenewed(now.Sub(s.shown), h.term)))
		left = time.Duration(h.deadline.Sub(now))
	default:
		delete(s.holds, h)
		s.tellLater(h.wish, true)
		return
	}
	if young := listenAfter - now.Sub(h.since); young > 0 {
		left = min(left, time.Duration(young))
	} else {
		s.listen()
	}
	s.arm(now, left)
}

// notRenewed says why a lease of a term was not renewed, by how long ago the peer was asked
// when it last answered. It is asked three times in a term.
func notRenewed(silent, term algo.Duration) string {
	if silent > term/2 {
		return fmt.Sprintf("the peer on this machine was not heard from for %s: it does not answer, or this program was paused",
			time.Duration(silent).Round(100*time.Millisecond))
	}
	return "the peer on this machine cannot renew it: conch peers shows which others it cannot reach"
}

// finish ends it for its caller. Only the first cause counts. s.mu is held.
func (h *hold) finish(why error) {
	if h.why == nil {
		h.why = why
		if h.end != nil {
			h.end(why)
		}
	}
}

// cause returns why it has ended; nil if it has not.
func (h *hold) cause() error {
	h.s.mu.Lock()
	defer h.s.mu.Unlock()
	h.look(h.s.c.clock())
	return h.why
}

// lost takes note of why the peer says that a hold has ended. s.mu is held.
func (h *hold) lost(ended []*conchv1.Ended) error {
	for _, e := range ended {
		if algo.Token(e.GetToken()) == h.token && e.GetLock() == h.lock {
			h.ask(e.GetAskedBy(), e.GetAskedReason())
			return fmt.Errorf("%w%s", conch.ErrLost, strings.TrimPrefix(e.GetReason(), conch.ErrLost.Error()))
		}
	}
	return fmt.Errorf("%w: the peer has lost it", conch.ErrLost)
}

// drop gives it back to the peer, and returns true if the peer says that it had lost it.
func (h *hold) drop(lost bool) (there bool) {
	s := h.s
	ctx, cancel := context.WithTimeout(s.c.ctx, tellTime)
	defer cancel()
	answer, err := s.c.calls.Release(ctx, &conchv1.ReleaseRequest{Session: s.id, Lock: h.lock, Token: uint64(h.token), Lost: lost})
	s.notice(err)
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.holds, h)
	if err != nil || h.again {
		s.tellLater(h.wish, lost)
	}
	return answer.GetLost()
}

// tellTime is how long a caller waits until the peer has heard.
const tellTime = 250 * time.Millisecond

// hasty is how soon after another one a hold is given back without waiting for the peer to say
// that it has heard. The program has many to give back, and the peer hears of them in order.
const hasty = algo.Duration(10 * time.Millisecond)

// tell gives the hold back without waiting for the peer. It returns false if that cannot be done.
func (h *hold) tell() bool {
	s := h.s
	r := &conchv1.ReleaseRequest{Session: s.id, Lock: h.lock, Token: uint64(h.token), NoAnswer: true}
	if !s.c.wire.Tell(conchv1connect.LocksReleaseProcedure, r, func() { s.unheard(h.wish) }) {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.holds, h)
	return true
}

// Release implements locker.Hold. If the peer does not answer, or does not know the session
// any more, the hold has lasted until now all the same, if its lease has: nobody else gets in
// before that has ended.
func (h *hold) Release() error {
	s := h.s
	s.mu.Lock()
	now := h.s.c.clock()
	h.look(now)
	before, held := h.why, s.holds[h]
	h.finish(context.Canceled)
	soon := now.Sub(s.freed) < hasty
	s.freed = now
	s.mu.Unlock()
	if !held || errors.Is(before, context.Canceled) {
		return before
	}
	if soon && before == nil && !h.again && h.tell() {
		return nil
	}
	lost := h.drop(before != nil) // also if it is lost: then others get in the sooner
	if lost && before == nil {
		return fmt.Errorf("%w: the peer has lost it", conch.ErrLost)
	}
	return before
}
