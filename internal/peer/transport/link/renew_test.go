package link

import "testing"

// Renewals that each happen to span a beat do not add up to an outage.
func TestRenewalsDoNotAddUp(t *testing.T) {
	l := new(Link)
	p := &peer{up: true, link: l, out: &outgoing{ctx: t.Context(), link: l}}
	for i := range 2 * silentBeats {
		p.in = nil
		if !p.renewsLocked() {
			t.Fatalf("renewal %d counts as an outage", i+1)
		}
		p.in = new(incoming)
		p.updateLocked(nil)
	}
}
