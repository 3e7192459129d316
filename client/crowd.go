package client

import (
	"context"
	"sync/atomic"
	"time"
)

// A peer with many sessions answers late, and a new connection costs it far more than an answer.
// If its programs took lateness for failure, their handshakes would keep it from ever catching up.
// So it asks for grace, and this file says how much of that a client can afford.

// gracesPerHandshake relates the time for a handshake and a move to that for a keep-alive.
const gracesPerHandshake = 5

// crowd is the latest grace of any session of a client. It outlasts the session by crowdTime, in
// which the other programs of that peer find new ones, too.
type crowd struct {
	grace time.Duration
	at    time.Time
}

const crowdTime = 2 * raceTime

// noteGrace records the grace that the peer asks for.
func (s *session) noteGrace(grace time.Duration) {
	s.extra.Store(int64(grace))
	s.c.crowd.Store(&crowd{s.grace(), time.Now()})
}

// grace returns by how much answers and renewals may be late because the peer has many sessions.
func (s *session) grace() time.Duration {
	return max(0, min(time.Duration(s.extra.Load()), s.term()/5))
}

// spare returns the part of the grace that the holds can afford now. They need half of a lease to
// find a peer, and all of it if they cannot move. The caller does not hold c.mu.
func (s *session) spare() time.Duration {
	spare := s.grace()
	if spare == 0 {
		return 0
	}
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	now := s.c.clock()
	for h := range s.holds {
		switch {
		case h.Cause() != nil:
		case h.pinned():
			return 0
		default:
			spare = min(spare, time.Duration(h.Until().Sub(now))-s.term()/2)
		}
	}
	return max(0, spare)
}

// standBack lets the sessions with holds go first when a crowded peer is late. It waits while this
// session has no hold or farewell, its call has not failed, and it has time. It returns false if ctx
// has ended.
func (s *session) standBack(ctx context.Context, failed *atomic.Bool) bool {
	idle := func() bool {
		s.c.mu.Lock()
		defer s.c.mu.Unlock()
		return len(s.holds) == 0 && len(s.over) == 0 && !failed.Load()
	}
	end := time.Now().Add(min(gracesPerHandshake*s.grace(), s.ttl/5, s.ttl-s.term()))
	for time.Now().Before(end) && idle() && sleep(ctx, min(s.pause(), time.Until(end))) {
	}
	return ctx.Err() == nil
}

// patience returns the head start of an attempt to reach a peer. Connected is the number of attempts
// that have a connection but no answer. All programs of a crowded peer connect at once when it fails,
// and each should need only one handshake.
//
// A hold must keep time for more attempts. So the result is at most half of what is left of its
// lease, or a tenth if no attempt has a connection. It is zero if a hold cannot move or is being
// given back. The caller does not hold c.mu.
func (c *Client) patience(connected int) time.Duration {
	latest := c.crowd.Load()
	if latest == nil || latest.grace == 0 || time.Since(latest.at) > crowdTime {
		return 0
	}
	patience, part := latest.grace, time.Duration(10)
	if connected > 0 {
		patience, part = patience*gracesPerHandshake*time.Duration(connected), 2
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.clock()
	for s := range c.sessions {
		for h := range s.holds {
			switch {
			case h.released:
				return 0
			case h.Cause() != nil:
			case h.pinned():
				return 0
			default:
				patience = min(patience, time.Duration(h.Until().Sub(now))/part)
			}
		}
	}
	return patience
}

// pinned reports whether the hold depends on its peer, and will go on doing so. The caller holds c.mu.
func (h *hold) pinned() bool { return h.ticket == "" && (h.leg.s.brief || h.fixed) }
