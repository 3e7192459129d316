package daemon

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"
)

// hangTime is how long a peer may take to answer a probe before it counts as hanging.
const hangTime = 3 * time.Second

// probe answers /healthz or /readyz in time, even if the peer hangs.
type probe struct {
	ask  func() (string, error) // waits for the peer's current step
	turn chan struct{}          // has an element while ask runs, so that a hang blocks one goroutine
}

func newProbe(ask func() (string, error)) probe { return probe{ask, make(chan struct{}, 1)} }

func (p probe) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	text, err := p.result()
	answer(w, text, err)
}

func (p probe) result() (string, error) {
	late := time.After(hangTime)
	hangs := fmt.Errorf("the peer hangs: it has not responded for %s; /debug/pprof/goroutine?debug=2 shows where", hangTime)
	select {
	case p.turn <- struct{}{}:
	case <-late:
		return "", hangs
	}
	var text string
	done := make(chan error, 1)
	go func() {
		var err error
		text, err = p.ask()
		<-p.turn
		done <- err
	}()
	select {
	case err := <-done:
		return text, err
	case <-late:
		return "", hangs
	}
}

// connLimit bounds the connections of an HTTP server. It closes an old connection to make room
// for a new one, so that clients that stay connected cannot keep a health probe out.
type connLimit struct {
	max int

	mu           sync.Mutex
	idle, active []net.Conn // each in the order in which they got that state
}

// track is the server's ConnState.
func (l *connLimit) track(c net.Conn, state http.ConnState) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if known := l.forget(c); !known && state != http.StateNew {
		return // It was closed to make room.
	}
	if len(l.idle)+len(l.active) >= l.max {
		oldest := slices.Concat(l.idle, l.active)[0]
		l.forget(oldest)
		if secure, ok := oldest.(*tls.Conn); ok {
			oldest = secure.NetConn() // Closing the TLS connection could wait for the client.
		}
		oldest.Close()
	}
	switch state {
	case http.StateNew, http.StateIdle:
		l.idle = append(l.idle, c)
	case http.StateActive:
		l.active = append(l.active, c)
	}
}

// forget removes a connection, and reports whether it was there.
func (l *connLimit) forget(c net.Conn) bool {
	for _, list := range []*[]net.Conn{&l.idle, &l.active} {
		if i := slices.Index(*list, c); i >= 0 {
			*list = slices.Delete(*list, i, i+1)
			return true
		}
	}
	return false
}
