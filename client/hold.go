package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/fault"
	"github.com/conchlock/conch/internal/lease"
	"github.com/conchlock/conch/internal/local"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// hold is one lock that is held. It implements locker.Hold.
type hold struct {
	lease.Lease
	s     *session
	wish  string // It is the id of the request.
	again bool   // The request was sent more than once, so a copy may arrive late.
	lock  string
	token algo.Token
	low   algo.Token // It is the result of Lowest, or 0 if that is token.
	since algo.Instant

	sequence atomic.Uint64 // It numbers the calls that change the note or the share.
	heard    atomic.Int64  // It is the instant at which the peer last reported the lease.
	term     atomic.Int64  // It is the longest duration that was ever left of the lease.

	// The session's mutex protects the rest.
	share algo.Share
	due   algo.Instant // The next keep-alive is due then.
}

// errSession says that a session has ended.
var errSession = errors.New("the session with the peer has ended")

// slack is by how much a lease is taken for shorter, since the clocks of two
// processes on one machine are one, but nothing is the same everywhere.
func slack(d algo.Duration) algo.Duration { return d / 500 }

// take makes a hold of the lease that a request was granted.
func (s *session) take(ctx context.Context, wish string, again bool, share algo.Share, l *conchv1.Lease) (*hold, error) {
	h := &hold{
		s: s, wish: wish, again: again, share: share, since: s.c.clock(),
		lock: l.GetLock(), token: algo.Token(l.GetToken()), low: algo.Token(l.GetLowest()),
	}
	s.guard.Init(&h.Lease, h, nil)
	deadline := until(l)
	if waited := h.since.Sub(algo.Instant(l.GetAskedNs())); waited > 10*deadline.Sub(h.since) {
		// After a long wait the slack takes much of the lease, so ask for a fresh one.
		answer, _ := s.ping(ctx)
		if fresh := leasesOf(answer)[h.id()]; fresh != nil {
			deadline = max(deadline, until(fresh))
		}
	}
	if ctx.Err() != nil || !s.add(h, deadline) {
		s.giveUp(wish)
		return nil, cmp.Or(context.Cause(ctx), errSession)
	}
	return h, nil
}

// add starts the lease of a new hold. It returns false if that or the session is already over.
func (s *session) add(h *hold, deadline algo.Instant) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	h.extend(deadline, s.c.clock())
	if s.ended || h.Cause() != nil {
		h.Drop(errSession)
		return false
	}
	s.holds[h] = true
	if h.due < s.wakes {
		s.hurry()
	}
	s.listenSoon()
	return true
}

// holdID is how the peer names a hold.
type holdID struct {
	lock  string
	token algo.Token
}

func (h *hold) id() holdID { return holdID{h.lock, h.token} }

// leasesOf indexes the leases in an answer, which may be nil.
func leasesOf(answer *conchv1.KeepAliveResponse) map[holdID]*conchv1.Lease {
	leases := make(map[holdID]*conchv1.Lease, len(answer.GetLeases()))
	for _, l := range answer.GetLeases() {
		leases[holdID{l.GetLock(), algo.Token(l.GetToken())}] = l
	}
	return leases
}

// until is when a lease ends, by this program's clock.
func until(l *conchv1.Lease) algo.Instant {
	length := algo.Duration(l.GetLength().AsDuration())
	return algo.Instant(l.GetAskedNs()).Add(length - slack(length))
}

// extend moves the deadline, unless the hold has ended. The caller holds s.mu.
func (h *hold) extend(deadline, now algo.Instant) {
	left := deadline.Sub(now)
	term := max(algo.Duration(h.term.Load()), left)
	if h.Extend(deadline, lease.Margin(min(algo.Duration(h.s.ttl), term)), now) {
		h.term.Store(int64(term))
		h.heard.Store(int64(now))
		h.due = now.Add(left / 3)
	}
}

// Token implements locker.Hold.
func (h *hold) Token() algo.Token { return h.token }

// NotRenewed implements lease.Hold.
func (h *hold) NotRenewed(now algo.Instant) error {
	silent := now.Sub(algo.Instant(h.heard.Load()))
	return fmt.Errorf("%w: its lease ends, and %s", conch.ErrLost, notRenewed(silent, algo.Duration(h.term.Load())))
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

// errLostThere is the cause of a hold that the peer has ended without giving a reason.
var errLostThere = fmt.Errorf("%w: the peer has lost it", conch.ErrLost)

// lose ends a hold that the peer no longer lists, with the reason that the peer gives.
func (h *hold) lose(ended []*conchv1.Ended) {
	for _, e := range ended {
		if algo.Token(e.GetToken()) == h.token && e.GetLock() == h.lock {
			cause := fault.Errorf(conch.ErrLost, "%s", e.GetReason())
			h.report(e.GetAskedBy(), e.GetAskedReason(), cause)
			return
		}
	}
	h.End(errLostThere)
}

// report passes on who has asked for the lock and why the hold has ended, if either happened.
func (h *hold) report(by, reason string, cause error) {
	if by != "" || reason != "" {
		h.Ask(by, reason, cause)
	} else if cause != nil {
		h.End(cause)
	}
}

// Release implements locker.Hold. If the peer does not answer, or no longer knows the
// session, the hold has still lasted as long as its lease: nobody else enters before that ends.
func (h *hold) Release() error {
	s := h.s
	s.mu.Lock()
	s.expire()
	earlier, held := h.Drop(context.Canceled), s.holds[h]
	delete(s.holds, h)
	s.mu.Unlock()
	// A lost hold is given back, too, because others and a stopping peer wait for it.
	if held && h.giveBack(earlier != nil) {
		return cmp.Or(earlier, errLostThere)
	}
	return earlier
}

const (
	// tellTime is the least time that the peer gets to confirm the end of a request.
	tellTime = 250 * time.Millisecond
	// releaseAttempts gets a Release past a broken connection, without waiting for a dead peer.
	releaseAttempts = 3
)

// giveBack tells the peer that the hold is over, and waits for the answer while the lease
// lasts. It reports whether the hold had been lost at the peer.
func (h *hold) giveBack(lost bool) bool {
	s := h.s
	ctx, cancel := context.WithTimeout(s.c.ctx, max(time.Duration(h.Until().Sub(s.c.clock())), tellTime))
	defer cancel()
	var answer *conchv1.ReleaseResponse
	for i := 0; i < releaseAttempts && ctx.Err() == nil; i++ {
		var err error
		answer, err = s.c.calls.Release(ctx, &conchv1.ReleaseRequest{Session: s.id, Lock: h.lock, Token: uint64(h.token), Lost: lost})
		s.notice(err)
		if code, _ := local.Answer(err); err == nil || code != 0 || local.Unsent(err) {
			break
		}
	}
	if answer == nil || h.again { // An older peer takes a late Acquire for a new request.
		s.mu.Lock()
		defer s.mu.Unlock()
		s.tellLater(h.wish, lost)
	}
	return answer.GetLost()
}
