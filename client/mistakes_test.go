package client_test

import (
	"testing"

	"github.com/conchlock/conch/internal/lab/longtest"
	"github.com/conchlock/conch/internal/lab/overlay"
)

// mistakes let a program believe in a hold for too long, or keep others from a lock that it
// has given back.
var mistakes = []struct{ what, tests, file, old, new string }{
	{"an Unlock that was lost is forgotten", "TestUnheardUnlock", "hold.go", "answer == nil || h.again", "h.again"},
	{"an expired hold is not given back", "TestExpiredHoldIsCancelled", "session.go", "s.tellLater(h.wish, true)", ""},
	{"a hold outlasts its lease", "TestRandomLateCalls", "hold.go", "length - slack(length)", "length + algo.Duration(time.Second)"},
	{"Unlock does not wait for a slow peer", "TestUnlockWaits", "hold.go", "max(time.Duration(h.Until()", "min(time.Duration(h.Until()"},
	{"a writer goes on after an unanswered Downgrade", "TestLateDowngrade", "shares.go", "case ctx.Err() != nil:", "case false:"},
	{"a late note counts", "TestRandomLateCalls", "../internal/service/late.go", "sequence < o.sequence", "false"},
	{"a late note of an older program counts", "TestLateNote", "../internal/service/late.go", "upgrade < o.upgrade", "false"},
	{"a late Acquire takes the lock", "TestRandomLateCalls", "../internal/service/late.go", "known && asked <= last", "false"},
	{"a very late Acquire takes the lock", "TestLateAcquire", "../internal/service/late.go", "h.floor = h.nextFloor", ""},
}

// TestMistakes makes every mistake and demands that a test notices:
//
//	CONCH_TESTS=deep go test ./client -run TestMistakes -v
func TestMistakes(t *testing.T) {
	t.Parallel()
	for _, m := range mistakes {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{File: m.file, Old: m.old, New: m.new}, m.tests, "1m")
	}
}
