package conchkube_test

import (
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/overlay"
)

// TestMistakes makes ways to have two leaders, and demands that a test catches each:
//
//	CONCH_TESTS=deep go test -C adapters/conchkube -run TestMistakes -v
func TestMistakes(t *testing.T) {
	for _, m := range []struct{ what, in, old, new string }{
		{"a successor does not wait", "takeOver", "time.After(wait)", "time.After(wait * 0)"},
		{"a successor goes by its own lease", "takeOver", "!ours || err != nil", "!ours || err != nil || wait > 0"},
	} {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{In: m.in, Old: m.old, New: m.new}, "NeverTwoLeaders", "5m", ".")
	}
}
