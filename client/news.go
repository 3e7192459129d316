package client

import (
	"time"

	"connectrpc.com/connect/v2"

	"github.com/conchlock/conch/algo"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// listenAfter is how long a hold lasts before its session listens for news. Most holds are
// shorter, and cost no such call.
const listenAfter = 50 * time.Millisecond

// listenSoon makes the session listen once a hold is old enough. The caller holds s.mu.
func (s *session) listenSoon() {
	if !s.listening && !s.ended && len(s.holds) > 0 {
		s.listening = true
		time.AfterFunc(listenAfter, s.listen)
	}
}

// listen starts listening if a hold is old enough, and otherwise tries again later.
func (s *session) listen() {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.c.clock()
	for h := range s.holds {
		if now.Sub(h.since) >= algo.Duration(listenAfter) {
			s.c.start(s.hear)
			return
		}
	}
	s.listening = false
	s.listenSoon()
}

// hear shows a sign of life whenever there is news: the answer has it.
func (s *session) hear() {
	for retry := newBackoff(); ; {
		stream, err := s.c.calls.Watch(s.ctx, &conchv1.WatchSessionRequest{Session: s.id})
		for err == nil {
			if _, err = stream.Receive(); err == nil {
				retry.Reset()
				s.refresh(s.ctx) // if it fails, keepAlive goes on
			}
		}
		if connect.CodeOf(err) == connect.CodeUnimplemented {
			return // an older peer; the signs of life bring the news, too
		}
		s.refresh(s.ctx) // it may be about to end
		if !retry.Wait(s.ctx) {
			return
		}
	}
}
