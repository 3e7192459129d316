// Package page has the page that shows peers at work: a playground, recorded runs and a
// running cluster. It has files only, and knows nothing of peers or algorithms.
//
// The sources are in src. To compile them, with node:
//
//	cd internal/server/page && npm ci && npm run build
package page

import (
	"embed"
	"encoding/json"
	"io/fs"
	"net/http"
)

//go:embed site
var site embed.FS

// Files has the files of the page, with index.html at the top.
func Files() fs.FS {
	files, err := fs.Sub(site, "site")
	if err != nil {
		panic(err) // the name is a constant
	}
	return files
}

// Config tells the page what is behind it.
type Config struct {
	Engine string `json:"engine"`          // what plays runs: "http", "wasm" or, if nothing does, ""
	Live   bool   `json:"live,omitempty"`  // there is a running cluster
	Steer  bool   `json:"steer,omitempty"` // its peers can be paused, killed and started
}

// Handler serves the page, and tells it c. The paths of requests begin with a slash.
func Handler(c Config) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /", http.FileServerFS(Files()))
	mux.HandleFunc("GET /config.json", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(c) // whoever asked may be gone
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Cache-Control", "no-cache")
		h.Set("Content-Security-Policy", "default-src 'self'; object-src 'none'; base-uri 'none'; form-action 'none'")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("X-Content-Type-Options", "nosniff")
		mux.ServeHTTP(w, r)
	})
}
