//go:build unix

package inbound

import (
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/overlay"
)

// TestMistakes lets a stranger keep clients out,
// and demands that a test catches it:
//
//	CONCH_TESTS=deep go test ./internal/server/inbound -run TestMistakes -v
func TestMistakes(t *testing.T) {
	for _, m := range []struct{ what, in, old, new string }{
		{"a stranger fills the door", "secured.awaitRoom", "s.evictStrangers()", ""},
		{"a crowd of clients is evicted", "secured.evictStrangers", "!s.proven[host]", `host != ""`},
		{"strangers fill the log", "secured.refused", " && s.warnings < maxWarnings", ""},
	} {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{In: m.in, Old: m.old, New: m.new}, "Stranger", "2m", ".")
	}
}
