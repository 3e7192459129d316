package node

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/holdlog"
)

// NTP steers Go's clocks, but not the peer's own.
func TestFastOscillatorMovesNoStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const month = 30 * 24 * time.Hour
		n := &Node{cfg: Config{Clock: func() algo.Instant { return algo.Instant(month + month/10_000) }}}
		began := time.Now().Add(-month)
		h := &Hold{node: n, came: began, since: began}

		if e := h.entry(holdlog.Released); !e.Since.Equal(began) {
			t.Errorf("the hold begins %s too early", began.Sub(e.Since))
		}
	})
}

func TestElapsedTimeSurvivesTheFaultOfOneClock(t *testing.T) {
	const want = 8 * time.Hour
	for fault, e := range map[string]elapsed{
		"a long suspension":   {awake: time.Second, wall: want, own: want},
		"a short suspension":  {awake: want - time.Minute, wall: want, own: want},
		"a clock set forward": {awake: want, wall: want + time.Hour, own: want},
		"a clock set back":    {awake: want, wall: -time.Hour, own: want},
		"a fast oscillator":   {awake: want, wall: want, own: want + time.Second},
		"a slow oscillator":   {awake: want, wall: want, own: want - time.Second},
	} {
		if got := e.best(); got != want {
			t.Errorf("with %s, got %s, want %s", fault, got, want)
		}
	}
}
