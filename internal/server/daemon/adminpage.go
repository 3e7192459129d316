package daemon

import (
	"net/http"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/server/page"
	"github.com/conchlock/conch/internal/server/page/live"
)

// pagePath is where the admin address has the page of the cluster.
const pagePath = "/ui/"

// pageHandler serves the page at pagePath.
func pageHandler(peer *conch.Peer) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /", page.Handler(page.Config{Live: true}))
	mux.Handle("GET /api/live", live.Handler(peer))
	return http.StripPrefix("/ui", mux)
}
