package service

import (
	"sync"

	"github.com/conchlock/conch/internal/peer"
)

// majority remembers a part of the peer's Health, which takes too long to compute for every keep-alive.
type majority struct {
	mu      sync.Mutex
	stale   <-chan struct{} // It is nil before the first call.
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
	if m.stale == nil {
		m.stale = peer.Node.Peers.Changed()
		m.reached = peer.Voters.Survey().SpareVotes() >= 0
	}
	return !m.reached
}
