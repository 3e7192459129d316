package client

import (
	"connectrpc.com/connect/v2"

	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// listen begins to hear of news of the session's holds. s.mu is held.
func (s *session) listen() {
	if !s.listening {
		s.listening = true
		s.c.start(s.hear)
	}
}

// hear shows a sign of life whenever there is news: the answer has it.
func (s *session) hear() {
	for pause := retryMin; ; pause = min(2*pause, retryMax) {
		stream, err := s.c.calls.Watch(s.ctx, &conchv1.WatchSessionRequest{Session: s.id})
		for err == nil {
			if _, err = stream.Receive(); err == nil {
				pause = retryMin
				s.refresh(s.ctx) // if it fails, keepAlive goes on
			}
		}
		if connect.CodeOf(err) == connect.CodeUnimplemented {
			return // an older peer; the signs of life bring the news, too
		}
		s.refresh(s.ctx) // it may be about to end
		if !sleep(s.ctx, pause) {
			return
		}
	}
}

// ask tells the holder that somebody has asked it to give way. s.mu is held.
func (h *hold) ask(by, reason string) {
	if by == "" && reason == "" {
		return
	}
	if h.asked != nil && h.by == "" && h.reason == "" {
		close(h.asked)
	}
	h.by, h.reason = by, reason
}

// Asked implements locker.Hold.
func (h *hold) Asked() <-chan struct{} {
	h.s.mu.Lock()
	defer h.s.mu.Unlock()
	if h.asked == nil {
		h.asked = make(chan struct{})
		if h.by != "" || h.reason != "" {
			close(h.asked)
		}
	}
	return h.asked
}

// AskedBy implements locker.Hold.
func (h *hold) AskedBy() (by, reason string) {
	h.s.mu.Lock()
	defer h.s.mu.Unlock()
	return h.by, h.reason
}
