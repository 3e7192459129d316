package peer

import (
	"context"
	"net/http"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/page"
	"github.com/conchlock/conch/internal/page/live"
)

// pagePath is where the admin address has the page of the cluster.
const pagePath = "/ui/"

// pageHandler serves the page at pagePath.
func pageHandler(peer *conch.Peer) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /", page.Handler(page.Config{Live: true}))
	mux.Handle("GET /api/live", live.Handler(own{peer}))
	return http.StripPrefix("/ui", mux)
}

// own is the peer in this process, as a client of it would be.
type own struct{ *conch.Peer }

// WatchPeers implements live.Source.
func (p own) WatchPeers(ctx context.Context, tell func(conch.Status) error) error {
	for {
		changed := p.PeersChanged()
		if err := tell(p.Status()); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-p.Done():
			return p.Err()
		case <-changed:
		}
	}
}
