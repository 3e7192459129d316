package daemon

import (
	"context"
	"net/http"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/server/page"
	"github.com/conchlock/conch/internal/server/page/live"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/view"
)

// pagePath is where the admin address has the page of the cluster.
const pagePath = "/ui/"

// pageSource is a peer as the page asks it.
type pageSource struct{ *conch.Peer }

// Holds implements live.Source. Only clients that may see all locks get the page.
func (s pageSource) Holds(ctx context.Context, q view.HoldsQuery) (view.Holds, error) {
	lock, err := algo.LockName(q.Lock)
	if err != nil {
		return view.Holds{}, err
	}
	q.Lock = lock
	return env.Open(s.Peer).History.Holds(ctx, q, func(string) bool { return true })
}

// pageHandler serves the page at pagePath.
func pageHandler(peer *conch.Peer) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /", page.Handler(page.Config{Live: true}))
	mux.Handle("GET /api/", live.Handler(pageSource{peer}))
	return http.StripPrefix("/ui", mux)
}
