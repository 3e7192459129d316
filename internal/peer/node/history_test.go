package node

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/holdlog"
)

// Only the peer's own clock runs on here, as it does while a machine is suspended.
func TestRecordedHoldIncludesASuspension(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const granted, slept = algo.Instant(time.Minute), 8 * time.Hour
		n := &Node{cfg: Config{Clock: func() algo.Instant { return granted.Add(algo.Duration(slept)) }}}
		h := &Hold{node: n, came: time.Now(), since: time.Now(), granted: granted}

		if e := h.entry(holdlog.Lost); e.At.Sub(e.Since) != slept {
			t.Errorf("the hold has lasted %s, want %s", e.At.Sub(e.Since), slept)
		}
	})
}
