package conchtest_test

import (
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/overlay"
)

// TestMistakes breaks the faults of a cluster, steering and errors, and demands that a test
// notices:
//
//	CONCH_TESTS=deep go test ./conchtest -run TestMistakes -v
func TestMistakes(t *testing.T) {
	t.Parallel()
	for _, m := range []struct{ what, tests, in, old, new string }{
		{"a crash is an orderly stop", "CrashReleasesNothing", "Cluster.Crash", "c.world.Crash(p.peer)", ""},
		{"a restart forgets notes", "StateSurvivesRestart", "../internal/virtual/incarnation.Memos", "return i.lastMemos, i.lastBlank", "return nil, false"},
		{"a view lists 100 readers", "SuiteThroughPeers/many_readers", "../internal/peer/node/Node.lockState", "range l.holds() {", "range l.holds()[:min(len(l.holds()), 100)] {"},
		{"a client allows only for the default drift", "DriftCoversClients", "../internal/server/session/Session.lease", "t.shorten(until.Sub(from))", "time.Duration(until.Sub(from))"},
		{"a token is good as soon as its hold is resumed", "LostHoldCannotWriteByToken", "../internal/peer/node/Node.HoldOf", "h.AwaitProgram(ctx, need) == nil && ", ""},
		{"a client names no peers", "SuiteThroughClients/names_peers", "../client/session.tell", "Peers: answer.GetWaitsFor(), ", ""},
	} {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{In: m.in, Old: m.old, New: m.new}, m.tests, "1m")
	}
}
