package peer

import (
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
)

// A member reports a peer that stays down, once, and none that only restarts.
func TestNarrator(t *testing.T) {
	n, start := narrator{down: make(map[string]bool), health: "not ready"}, time.Now()
	for i, step := range []struct {
		up      bool
		lasted  time.Duration
		news    string
		settled bool
	}{
		{false, time.Second, "", false},
		{true, 0, "", true},
		{false, calmTime, "b is down: why", true},
		{false, time.Hour, "", true},
		{true, 0, "b is up again", true},
	} {
		s := conch.Status{Peers: []conch.PeerStatus{{Name: "b", Up: step.up, Since: start, Reason: "why"}}}
		if news, settled := n.news(&s, start.Add(step.lasted)); strings.Join(news, "\n") != step.news || settled != step.settled {
			t.Errorf("step %d: %q, settled %v", i, news, settled)
		}
	}
}
