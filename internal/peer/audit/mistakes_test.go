package audit

import (
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/overlay"
)

// TestMistakes breaks the rotation, and demands that a test catches it:
//
//	CONCH_TESTS=deep go test ./internal/peer/audit -run TestMistakes -v
func TestMistakes(t *testing.T) {
	for _, m := range []struct{ what, in, old, new string }{
		{"refusals push the ends out", "Log.makeRoom", "if len(ends) > 0 {", "if false {"},
		{"the ends have no limit", "Log.appendEnds", "for int64(len(ends)) > l.limit {", "for false {"},
	} {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{In: m.in, Old: m.old, New: m.new}, "DisplaceNoEnd|OldestEnds", "2m", ".")
	}
}
