package service

import (
	"github.com/conchlock/conch/internal/peer"
	"github.com/conchlock/conch/internal/server/session"
)

// NewInMemory is New for a peer whose clients connect in memory. Such connections have no network
// poller, so the server measures its load by how long awaitNetwork takes.
func NewInMemory(peer *peer.Peer, awaitNetwork func()) *Server {
	return newServer(peer, func(cfg *session.Config) { cfg.AwaitNetwork = awaitNetwork })
}
