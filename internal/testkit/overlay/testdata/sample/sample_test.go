package sample

import (
	"os"
	"testing"
)

var _ = os.Exit // An edit cannot add an import.

// answer is what the tests of package overlay edit.
func answer() int { return 42 }

func TestAnswer(t *testing.T) {
	t.Run("subtest", func(t *testing.T) {
		if got := answer(); got != 42 {
			t.Errorf("got %d", got)
		}
	})
}

func TestBroken(t *testing.T) { t.Error("this test always fails") }

func TestSkipped(t *testing.T) { t.Skip("this test never runs") }
