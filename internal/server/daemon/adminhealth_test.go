package daemon

import (
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A probe of a peer that hangs fails in time, and succeeds again when the peer goes on.
func TestProbeOfHangingPeer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var asked atomic.Int32
		freed := make(chan struct{})
		p := newProbe(func() (string, error) {
			asked.Add(1)
			<-freed
			return "the peer runs", nil
		})
		expect := func(code int, text string, after time.Duration) {
			t.Helper()
			w, start := httptest.NewRecorder(), time.Now()
			p.ServeHTTP(w, nil)
			if w.Code != code || !strings.HasPrefix(w.Body.String(), text) || time.Since(start) != after {
				t.Errorf("got %d %q after %s, want %d %q after %s", w.Code, w.Body, time.Since(start), code, text, after)
			}
		}
		for range 3 {
			expect(http.StatusServiceUnavailable, "the peer hangs", hangTime)
		}
		if n := asked.Load(); n != 1 {
			t.Errorf("%d goroutines wait for the peer", n)
		}
		close(freed)
		expect(http.StatusOK, "the peer runs", 0)
	})
}

type closable struct {
	net.Conn
	closed bool
}

func (c *closable) Close() error { c.closed = true; return nil }

// A new connection replaces an idle one or, if all are busy, the one with the oldest request.
func TestConnLimit(t *testing.T) {
	t.Parallel()
	l := &connLimit{max: 2}
	connect := func(states ...http.ConnState) *closable {
		c := new(closable)
		for _, s := range append([]http.ConnState{http.StateNew}, states...) {
			l.track(c, s)
		}
		return c
	}
	stream, idle := connect(http.StateActive), connect(http.StateActive, http.StateIdle)
	third := connect(http.StateActive)
	if stream.closed || !idle.closed {
		t.Errorf("closed: the busy connection %t, the idle one %t", stream.closed, idle.closed)
	}
	l.track(idle, http.StateClosed)
	fourth := connect(http.StateActive, http.StateClosed)
	connect()
	if !stream.closed || third.closed || fourth.closed {
		t.Errorf("closed: the oldest request %t, the later ones %t and %t", stream.closed, third.closed, fourth.closed)
	}
}
