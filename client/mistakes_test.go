package client_test

import (
	"testing"

	"github.com/conchlock/conch/internal/lab/longtest"
	"github.com/conchlock/conch/internal/lab/overlay"
)

// mistakes let a program believe in a hold for too long, or keep others from a lock that it
// has given back.
var mistakes = []struct{ what, tests, file, old, new string }{
	{"an Unlock that was lost is forgotten", "HastyUnlockIsTold", "hold.go", "s.unheard(h.wish)", "_ = h.wish"},
	{"who looks does not wait for an Unlock", "LookAfterUnlocks", "../internal/local/dial.go", "client.Settle(ctx)", "_ = client"},
	{"a hold is looked after once", "LostHoldIsFree", "session.go", "	s.armed = algo.Never\n", ""},
	{"a hold ends with its lease, and not before", "CutOff", "hold.go", "left -= margin(min(s.ttl, time.Duration(h.term)))", "left += time.Second"},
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
