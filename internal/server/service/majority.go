package service

import (
	"sync"
	"time"

	"github.com/conchlock/conch/internal/peer"
)

// majorityFresh bounds how long the answer is remembered, because no event tells that a link lags.
const majorityFresh = time.Second

// majority remembers a part of the peer's Health, which takes too long to compute for every keep-alive.
type majority struct {
	mu      sync.Mutex
	stale   <-chan struct{} // It is nil before the first call.
	judged  time.Time
	reached bool
}

// missing reports whether the peer lacks a majority of the voters.
func (m *majority) missing(peer *peer.Peer) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	select {
	case <-m.stale:
		m.stale = nil
	default:
	}
	if m.stale == nil || time.Since(m.judged) >= majorityFresh {
		m.stale, m.judged = peer.Node.PeersChanged(), time.Now()
		m.reached = peer.Voters.Survey().SpareVotes() >= 0
	}
	return !m.reached
}
