package client

import (
	"testing"
	"time"

	"github.com/conchlock/conch/internal/clock"
)

// What is kept for a hold whose memo has changed goes with the hold, however that ends.
func TestTurnsEnd(t *testing.T) {
	t.Parallel()
	s := newSession(&Client{ctx: t.Context(), clock: clock.Now}, "", time.Second)
	h := &hold{s: s}
	s.holds[h], s.listening = true, true
	if first := h.turn(); cap(first) != 1 || h.turn() != first {
		t.Fatal("two callers could change the memo at once")
	}
	look := func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		h.look(clock.Now())
	}
	look() // its lease is over, which its holder learns
	look()
	h.turn() // by a holder who has not noticed
	if len(s.holds) != 0 {
		t.Error("the session keeps a hold that is lost")
	}
}
