package peer

import (
	"net/http"
	"net/http/pprof"
)

// profiles serves the profiles of this process.
func profiles() http.Handler {
	mux := http.NewServeMux()
	// Not the command line: it is nobody's business which files it names.
	mux.HandleFunc("GET /debug/pprof/", pprof.Index)
	mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("GET /debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	return mux
}
