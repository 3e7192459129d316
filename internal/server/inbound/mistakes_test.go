package inbound

import (
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/overlay"
)

// TestMistakes makes a socket forget a crash, and demands that a test notices:
//
//	CONCH_TESTS=deep go test ./internal/server/inbound -run TestMistakes -v
func TestMistakes(t *testing.T) {
	for _, m := range []struct{ what, in, old, new string }{
		{"a socket is removed although its lock is gone", "Socket.Close", "s.hide && lockStays", "s.hide || lockStays"},
		{"a lock without its socket means nothing", "LeftBehind", "noLock != nil && (", "(noLock != nil || true) && ("},
	} {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{In: m.in, Old: m.old, New: m.new}, "AHiddenSocket", "1m")
	}
}
