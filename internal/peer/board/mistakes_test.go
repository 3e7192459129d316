package board

import (
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/overlay"
)

func TestMistakes(t *testing.T) {
	edit := overlay.Edit{In: "FollowFor", Old: "cancel(err)", New: "_ = err"}
	overlay.Mistake(t, longtest.Deep(), "a removed peer's watch stays open", edit, "^TestWatchOfARemovedPeer", "1m")
}
