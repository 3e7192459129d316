package client

import (
	"time"

	"connectrpc.com/connect/v2"

	"github.com/conchlock/conch/algo"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// shortHold is how long a hold lasts before it gets a ticket and its session listens for news.
// Most holds are shorter, and cost neither.
const shortHold = 50 * time.Millisecond

// ageLater sets the timer that looks for holds that last. The caller holds c.mu.
func (s *session) ageLater(after time.Duration) {
	if s.aging {
		return
	}
	s.aging = true
	time.AfterFunc(after, func() {
		s.c.mu.Lock()
		defer s.c.mu.Unlock()
		s.aging = false
		s.age(shortHold)
	})
}

// age looks after the holds that have lasted for the given time. The caller holds c.mu.
func (s *session) age(least time.Duration) {
	now, next := s.c.clock(), algo.Never
	for h := range s.holds {
		switch at := h.since.Add(algo.Duration(least)); {
		case h.roaming || h.Cause() != nil || s.ctx.Err() != nil:
		case at > now:
			next = min(next, at)
		case s.moves && (!s.brief || s.serving.Err() != nil):
			h.roaming, h.prepared = true, make(chan struct{})
			s.c.work.Go(h.roam)
			signal(s.news)
		case !s.watching:
			s.watching = true
			s.c.work.Go(s.watch)
		}
	}
	if next != algo.Never {
		s.ageLater(max(tick, time.Duration(next.Sub(now))))
	}
}

// watch sends a keep-alive whenever the peer has news of holds that do not roam.
func (s *session) watch() {
	for retry := newBackoff(); ; {
		stream, err := s.link().calls.Watch(s.ctx, &conchv1.WatchSessionRequest{Session: s.id})
		for err == nil {
			if _, err = stream.Receive(); err == nil {
				retry.Reset()
				_ = s.ping(s.ctx, 0) // If it fails, keepAlive goes on.
			}
		}
		if connect.CodeOf(err) == connect.CodeUnimplemented {
			return // The regular keep-alives bring the news, too.
		}
		_ = s.ping(s.ctx, 0) // The peer may be about to stop.
		if !retry.Wait(s.ctx) {
			return
		}
	}
}
