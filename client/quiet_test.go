package client

import (
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/clock"
)

// A hold that was lost, and that its holder has not given back yet, asks for no more time:
// signs of life are as rare as without it.
func TestLostHoldIsQuiet(t *testing.T) {
	t.Parallel()
	s := newSession(&Client{ctx: t.Context(), clock: clock.Now}, "s", time.Minute)
	h := &hold{s: s, due: clock.Now()}
	s.guard.Init(&h.Lease, h, nil)
	h.End(conch.ErrLost)
	s.holds[h] = true
	if next := s.next(); next < s.ttl/4 {
		t.Errorf("the next sign of life is due in %v, and the session lasts for %v", next, s.ttl)
	}
}
