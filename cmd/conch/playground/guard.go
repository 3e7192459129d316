package playground

import (
	"crypto/rand"
	"encoding/json"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"

	"github.com/conchlock/conch/internal/lab/play"
)

// guarded returns a secret, and what answers requests whose path begins with it: api those
// below /api/, and files the others. Other sites in the same browser do not know the secret,
// and are refused by their origin and by the name that they call this machine.
func guarded(address string, files, api http.Handler) (secret string, h http.Handler) {
	secret = strings.ToLower(rand.Text())
	mux := http.NewServeMux()
	mux.Handle("/"+secret+"/api/", http.StripPrefix("/"+secret, api))
	mux.Handle("/"+secret+"/", http.StripPrefix("/"+secret, files))
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "Open the address that conch has printed, with everything behind the last slash.", http.StatusNotFound)
	})
	sameOrigin := http.NewCrossOriginProtection().Handler(mux)
	return secret, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !isLoopback(r.Host) {
			http.Error(w, "This page is served at "+address+". Through a tunnel, open it at localhost.", http.StatusForbidden)
			return
		}
		sameOrigin.ServeHTTP(w, r)
	})
}

// isLoopback reports whether the host of a request is one that no other site can have. Any port will do,
// because a tunnel has its own.
func isLoopback(host string) bool {
	name := (&url.URL{Host: host}).Hostname()
	return strings.EqualFold(name, "localhost") || net.ParseIP(name).IsLoopback()
}

// maxRequest is more than the longest run takes.
const maxRequest = 4*play.MaxSteps + 1000

// playHandler has the engine of the playground.
func playHandler() http.Handler {
	var (
		mu     sync.Mutex
		player play.Player
	)
	mux := http.NewServeMux()
	mux.HandleFunc("POST /api/play", func(w http.ResponseWriter, r *http.Request) {
		var asked struct {
			Word string `json:"word"`
			From int    `json:"from"`
		}
		if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxRequest)).Decode(&asked); err != nil {
			http.Error(w, "this is no request of the page: "+err.Error(), http.StatusBadRequest)
			return
		}
		mu.Lock()
		answer := player.JSON(asked.Word, asked.From)
		mu.Unlock()
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write(answer) // whoever asked may be gone
	})
	return mux
}
