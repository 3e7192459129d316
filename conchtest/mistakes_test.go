package conchtest_test

import (
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/overlay"
)

// TestMistakes breaks rules of leases and tokens that show only in a cluster with faults, and
// demands that a test notices:
//
//	CONCH_TESTS=deep go test ./conchtest -run TestMistakes -v
func TestMistakes(t *testing.T) {
	t.Parallel()
	for _, m := range []struct{ what, tests, in, old, new string }{
		{"a client allows only for the default drift", "DriftCoversClients", "../internal/server/session/Session.lease", "t.shorten(until.Sub(from))", "time.Duration(until.Sub(from))"},
		{"a token is good as soon as its hold is resumed", "LostHoldCannotWriteByToken", "../internal/peer/node/Node.HoldOf", "h.AwaitProgram(ctx, need) == nil && ", ""},
	} {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{In: m.in, Old: m.old, New: m.new}, m.tests, "1m")
	}
}
