package clock

import (
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/overlay"
)

// mistakes let the clock go back, or read what it has not read yet, or read long ago.
var mistakes = []struct{ what, in, old, new string }{
	{"a steered clock is believed", "awake.now", "passed - passed/10", "passed"},
	{"a sleep is missed while a reading is carried on", "awake.now", "last != nil && !hasMoved(wall-before, last.shift)", "last != nil"},
	{"a sleep is missed", "awake.now", "known == nil || hasMoved(wall-after, known.shift)", "known == nil"},
	{"a reading is carried on that is old already", "awake.now", "case after-before > precision:", "case after < before:"},
	{"a reading is carried on for ever", "awake.now", "passed < carried", "passed < 1000*carried"},
	{"an older reading takes the place of a newer one", "awake.now", "c.last.CompareAndSwap(last, next):", "c.last.Swap(next) != next:"},
}

// TestMistakes makes every mistake and demands that a test notices:
//
//	CONCH_TESTS=deep go test ./internal/sys/clock -run TestMistakes -v
func TestMistakes(t *testing.T) {
	for _, m := range mistakes {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{In: m.in, Old: m.old, New: m.new}, "Awake", "1m")
	}
}
