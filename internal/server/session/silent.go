package session

import (
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/sys/clock"
)

// A session may outlast the peers' TTL by far. This file keeps a silent client from
// blocking a lock for that long.

var errSkipped = fault.Errorf(fault.ErrAskAgain, "the program was silent when its turn came, so others went first: ask again")

// lapses returns when a hold is abandoned unless its client is heard from. The hold has no
// lease after that, unless it has a ticket and is only let go.
// The caller holds table.mu.
func (s *Session) lapses(r *request) algo.Instant {
	switch {
	case r.Ticket != "" && (r.letGo || r.calls > 0):
	case r.Ticket != "":
		// The next holder waits for a whole lease after that. At a busy peer, the client's call may
		// have arrived without having been read.
		return max(r.left, s.heard).Add(s.patience()/2 + min(s.table.load.lateness(), s.patience()/2))
	case r.leaseEnd != 0 && s.client.Punctual:
		return r.leaseEnd
	case r.leaseEnd == 0 && r.calls == 0: // The client does not know of the hold, and is not asking.
		return max(r.left, s.heard).Add(s.patience())
	}
	return algo.Never
}

// patience returns the TTL by which the client's silence is judged. A shorter TTL counts only
// once the client has been told of it. The caller holds table.mu.
func (s *Session) patience() algo.Duration { return max(s.paced, s.table.cfg.TTL()) }

// pace returns the TTL of the peers, for an answer to the client. If it is news, the client's
// silence counts from now.
func (s *Session) pace() time.Duration {
	s.table.mu.Lock()
	defer s.table.mu.Unlock()
	if ttl := s.table.cfg.TTL(); ttl != s.paced {
		s.paced, s.heard = ttl, s.table.cfg.Clock()
	}
	return time.Duration(s.paced)
}

// skips reports whether the client is known to be silent when the turn of its request
// comes. The caller holds table.mu.
func (s *Session) skips(r *request, now algo.Instant) bool {
	missedTwo := s.client.Punctual && now.Sub(s.heard) > algo.Duration(s.client.TTL*2/3)
	return missedTwo || s.lapsed || s.lapses(r) <= now
}

// takeLapsed removes the holds that have lapsed, for the caller to abandon, and sets the
// timer for the others. Those with tickets are returned as silent, to be let go.
// The caller holds table.mu.
func (s *Session) takeLapsed(now algo.Instant) (lapsed, silent []*request) {
	for _, r := range s.requests {
		switch at := s.lapses(r); {
		case r.hold == nil:
		case at > now:
			s.arm(at, now)
		case r.Ticket != "":
			s.lapsed = s.lapsed || s.client.Punctual
			silent = append(silent, r)
		default:
			s.remove(r)
			s.past.addLost(holdID{r.Lock, r.hold.Token()})
			s.lapsed = s.lapsed || s.client.Punctual && r.hold.Err() == nil // Otherwise it could not be renewed.
			lapsed = append(lapsed, r)
		}
	}
	return lapsed, silent
}

// arm makes the timer call expire by the given instant. The caller holds table.mu.
func (s *Session) arm(at, now algo.Instant) {
	if at < s.armed && !s.ended {
		s.armed = at
		s.timer.Reset(max(time.Millisecond, clock.Timer(time.Duration(at.Sub(now)))))
	}
}

// expire ends the session if it has shown no sign of life for its TTL, and otherwise the
// holds that have lapsed.
func (s *Session) expire() {
	s.table.mu.Lock()
	now := s.table.cfg.Clock()
	if s.over(now) {
		s.table.mu.Unlock()
		s.end(true)
		return
	}
	s.armed = algo.Never
	s.table.load.advance(now, s.table.cfg.TTL())
	if s.calls > 0 && !s.dead {
		s.arm(now.Add(algo.Duration(s.client.TTL)), now) // It lives that long after its last call ends.
	} else {
		s.arm(s.expires, now)
	}
	lapsed, silent := s.takeLapsed(now)
	s.table.mu.Unlock()
	for _, r := range lapsed {
		s.abandon(r, errSkipped, true)
	}
	for _, r := range silent {
		s.letGo(r, reasonSilence)
	}
}
