package ask

import (
	"strings"
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/state"
)

func TestRecoverQualifiesItsAdviceWhileAStepIsUndecided(t *testing.T) {
	for version, undecided := range map[uint64]bool{2: true, 0: false} {
		text := describeRecovery(&state.Plan{Peer: "a", Survivors: []algo.PeerName{"a", "c"}, Lost: []algo.PeerName{"b"}, Undecided: version}).risks()
		if strings.Contains(text, "risks nothing") == undecided || strings.Contains(text, "version 2 is undecided") != undecided {
			t.Errorf("undecided version %d: %s", version, text)
		}
	}
}

// The survivors would wait for each other if they were started.
func TestRecoverCountsNoOldCopyInAMajority(t *testing.T) {
	all := []algo.PeerName{"a", "b", "c"}
	for copies, majority := range map[int]bool{1: true, 2: false} {
		text := describeRecovery(&state.Plan{Peer: "c", Survivors: all, OldCopies: all[:copies]}).risks()
		if strings.Contains(text, "ARE A MAJORITY") != majority || strings.Count(text, "is an old copy") != copies {
			t.Errorf("%d old copies: %s", copies, text)
		}
	}
}
