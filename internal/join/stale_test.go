package join_test

import (
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
)

func TestJoinVia(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		file := foundingFile("a.invalid")
		w.start(file, "a")
		invitation := w.invite("a", conch.Invite{Reusable: true})
		w.start(invitation, "b", "c")
		w.awaitVoters("a", "[a b c]")
		w.stop("a")
		if _, err := w.tryFor(10*time.Second, conch.Config{Name: "d", Invitation: invitation}); err == nil || !strings.Contains(err.Error(), "--via") {
			t.Errorf("without Via: %v", err)
		}
		_, err := w.try(conch.Config{Name: "d", Invitation: invitation, Via: "b.invalid:0"})
		wantRefusal(t, err, "Via", "the port")
		lock(t, must(w.try(conch.Config{Name: "d", Invitation: invitation, Via: "b.invalid"})))
		lock(t, must(w.try(conch.Config{Name: "e", Invitation: file, Via: "nowhere.invalid, c.invalid:7400"})))
	})
}
