package words

import (
	"strings"
	"testing"
)

func TestNearest(t *testing.T) {
	names := []string{"peers", "peer", "relay", "critical-section"}
	for typed, want := range map[string]string{
		"peer": "peer", "per": "peer", "peerz": "peers", "rleay": "relay", "critcl_secton": "critical-section",
		"raft": "", "": "", "\xff": "", strings.Repeat("peer", 1<<14): "",
	} {
		if got := Nearest(typed, names); got != want {
			t.Errorf("Nearest(%.20q) = %q, want %q", typed, got, want)
		}
	}
}
