package service

import (
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/clock"
	"github.com/conchlock/conch/internal/fault"
)

// A session may outlast the peers' TTL by far. This file keeps a silent program from
// blocking a lock for that long.

var errSkipped = fault.Errorf(fault.ErrAskAgain, "the program was silent when its turn came, so others went first: ask again")

// lapses returns when a granted request is given back unless its program is heard from. No
// program believes in the hold after that, unless it has a ticket and is only let go.
// The caller holds all.mu.
func (s *session) lapses(w *wish) algo.Instant {
	switch {
	case w.ticket != "" && (w.letGo || w.calls > 0):
	case w.ticket != "": // The next holder waits for a whole lease after that.
		return max(w.left, s.heard).Add(s.patience() / 2)
	case w.told != 0 && s.punctual:
		return w.told
	case w.told == 0 && w.calls == 0: // The program does not know of the hold, and is not asking.
		return max(w.left, s.heard).Add(s.patience())
	}
	return algo.Never
}

// patience returns the TTL by which the program's silence is judged. A shorter TTL counts only
// once the program has been told of it. The caller holds all.mu.
func (s *session) patience() algo.Duration { return max(s.paced, s.all.ttl()) }

// pace returns the TTL of the peers, for an answer to the program. If it is news, the program's
// silence counts from now.
func (s *session) pace() time.Duration {
	s.all.mu.Lock()
	defer s.all.mu.Unlock()
	if ttl := s.all.ttl(); ttl != s.paced {
		s.paced, s.heard = ttl, s.all.clock()
	}
	return time.Duration(s.paced)
}

// skips reports whether the program is known to be silent when the turn of its request
// comes. The caller holds all.mu.
func (s *session) skips(w *wish, now algo.Instant) bool {
	missedTwo := s.punctual && now.Sub(s.heard) > algo.Duration(s.ttl*2/3)
	return missedTwo || s.lapsed || s.lapses(w) <= now
}

// takeLapsed removes the holds that have lapsed, for the caller to give back, and sets the
// timer for the others. Those with tickets are returned as silent, to be let go.
// The caller holds all.mu.
func (s *session) takeLapsed(now algo.Instant) (lapsed, silent []*wish) {
	for _, w := range s.wishes {
		switch at := s.lapses(w); {
		case w.hold == nil:
		case at > now:
			s.arm(at, now)
		case w.ticket != "":
			s.lapsed = s.lapsed || s.punctual
			silent = append(silent, w)
		default:
			s.remove(w)
			s.past.addLost(holdID{w.lock, w.hold.Token()})
			s.lapsed = s.lapsed || s.punctual && w.hold.Err() == nil // Otherwise it could not be renewed.
			lapsed = append(lapsed, w)
		}
	}
	return lapsed, silent
}

// arm makes the timer call expire by the given instant. The caller holds all.mu.
func (s *session) arm(at, now algo.Instant) {
	if at < s.armed && !s.ended {
		s.armed = at
		s.timer.Reset(max(time.Millisecond, clock.Timer(time.Duration(at.Sub(now)))))
	}
}

// expire ends the session if it has shown no sign of life for its TTL, and otherwise the
// holds that have lapsed.
func (s *session) expire() {
	s.all.mu.Lock()
	now := s.all.clock()
	if s.over(now) {
		s.all.mu.Unlock()
		s.end(true)
		return
	}
	s.armed = algo.Never
	if s.attached > 0 && !s.dead {
		s.arm(now.Add(algo.Duration(s.ttl)), now) // It lives that long after its last call ends.
	} else {
		s.arm(s.expires, now)
	}
	lapsed, silent := s.takeLapsed(now)
	s.all.mu.Unlock()
	for _, w := range lapsed {
		s.abandon(w, errSkipped, true)
	}
	for _, w := range silent {
		s.letGo(w, reasonSilence)
	}
}
