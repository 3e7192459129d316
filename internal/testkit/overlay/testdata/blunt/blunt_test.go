package blunt

import (
	"testing"

	"github.com/conchlock/conch/internal/testkit/overlay"
)

const half = 21

func answer() int { return 2 * half }

func TestSharp(t *testing.T) {
	if got := answer(); got != 42 {
		t.Errorf("got %d", got)
	}
}

// TestBlunt is too weak on purpose, so that TestMistakes fails.
func TestBlunt(t *testing.T) {
	if got := answer(); got <= 0 {
		t.Errorf("got %d", got)
	}
}

func TestMistakes(t *testing.T) {
	triple := overlay.Edit{In: "answer", Old: "2 *", New: "3 *"}
	overlay.Mistake(t, true, "function", triple, "TestSharp", "1m")
	overlay.Mistake(t, true, "constant", overlay.Edit{In: "half", Old: "21", New: "20"}, "TestSharp", "1m")
	overlay.Mistake(t, true, "missed", triple, "TestBlunt", "1m")
}
