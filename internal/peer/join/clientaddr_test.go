package join_test

import (
	"slices"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/access/credential"
)

// A credential keeps its addresses for good, so it must not lack one that is about to be announced.
func TestCredentialHasTheAddressOfThisStart(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		w.stop("a", "b", "c")

		// Without a majority, a cannot announce its new address, and its pauses between attempts grow.
		// One attempt fails after 54 s. The voters are ready for a change before the next one, after 64 s.
		a := must(w.try(conch.Config{Name: "a", ClientAddr: ":7421"}))
		<-time.After(55 * time.Second)
		w.start("", "b")
		lock(t, a)

		issued := must(credential.Parse(must(a.InviteClient(t.Context(), "billing", by()))))
		if !slices.Contains(issued.Addrs, "a.invalid:7421") {
			t.Errorf("the credential has the addresses %q", issued.Addrs)
		}
	})
}
