//go:build unix

package chain

import (
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/overlay"
)

// TestMistakes lets a failed line count as done, and demands that a test notices:
//
//	CONCH_TESTS=deep go test ./internal/cron/chain -run TestMistakes -v
func TestMistakes(t *testing.T) {
	for _, m := range []struct{ what, in, old, new string }{
		{"any word diff excuses a failure", "chain.highestSuccess", "c.beginsWith(s, comparisons)", "slices.ContainsFunc(c.Words(s), comparisons.MatchString)"},
		{"a final filter hides a failure", "chain.isFinalFilter", "drops && !asks", "drops && asks"},
		{"a check that finds nothing succeeds", "chain.highestSuccess", "mayAnswer && s != p.last()", "mayAnswer"},
	} {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{In: m.in, Old: m.old, New: m.new}, "TestExitCodes", "2m")
	}
}
