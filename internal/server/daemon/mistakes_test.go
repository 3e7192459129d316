package daemon

import (
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/overlay"
)

// TestMistakes breaks the safety rules of a peer's ports, and demands that a test notices:
//
//	CONCH_TESTS=deep go test ./internal/server/daemon -run TestMistakes -v
func TestMistakes(t *testing.T) {
	for _, m := range []struct{ what, tests, in, old, new string }{
		{"the admin port shows locks to the network unasked", "PlainAdmin", "Config.Check", ", c.checkPlainAdmin()", ""},
		{"any value of the variable is a consent", "PlainAdmin", "../../sys/plaintext/Allowed", "|| byVariable", `|| byVariable || os.Getenv(variable) != ""`},
	} {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{In: m.in, Old: m.old, New: m.new}, m.tests, "1m")
	}
}
