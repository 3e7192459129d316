package failover

import (
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/overlay"
)

// TestMistakes breaks each rule that the simulation checks, and demands that it notices:
//
//	CONCH_TESTS=deep go test ./client/internal/failover -run TestMistakes -v
func TestMistakes(t *testing.T) {
	for what, edit := range map[string]overlay.Edit{
		"the lease of an earlier carrier counts": {In: "Machine.applyToHold", Old: "e.Move == h.move && ", New: ""},
		"an earlier carrier reports on the hold": {In: "Machine.answered", Old: "m.holdsOf(s)", New: "m.holdsOf(m.current)"},
		"a lease counts after a gap":             {In: "Machine.accept", Old: "!m.live(h) || ", New: ""},
		"two moves have one number":              {In: "Machine.planMove", Old: "h.move++", New: "h.move = 1"},
		"handshakes pile up":                     {In: "Machine.connected", Old: "+m.gap()", New: ""},
		"a peer without a majority will do":      {In: "Machine.deadline", Old: " || !s.serves", New: ""},
		"a connection outlasts a freeze":         {In: "Machine.planSessions", Old: "m.disconnect(s)", New: ""},
		"a refusal is no reason to leave":        {In: "Machine.overloaded", Old: "s.leaving = true", New: ""},
		"holds leave an overloaded peer":         {In: "Machine.planLeaving", Old: "!m.has(s, m.live) && ", New: ""},
	} {
		overlay.Mistake(t, longtest.Deep(), what, edit, "TestSimulation", "1m")
	}
	for what, edit := range map[string]overlay.Edit{
		"a crowd waits in two queues": {In: "Machine.connected", Old: "m.withdraw(a.addr)", New: ""},
		"an answer earns no time":     {In: "Machine.turn", Old: "answered+(until-answered)/3", New: "answered"},
	} {
		overlay.Mistake(t, longtest.Deep(), what, edit, "TestCrowd", "1m")
	}
	edit := overlay.Edit{In: "Machine.planMove", Old: "h.releasing()", New: "false"}
	overlay.Mistake(t, longtest.Deep(), "a move overtakes a release", edit, "TestReleaseAtStoppingPeer", "1m")
	edit = overlay.Edit{In: "Machine.overloaded", Old: "s.requests == 0", New: "true"}
	overlay.Mistake(t, longtest.Deep(), "a refusal costs a waiter its place", edit, "TestWaiterKeepsItsPlaceInShortOverload", "1m")
}
