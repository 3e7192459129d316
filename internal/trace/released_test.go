package trace_test

import (
	"testing"

	"github.com/conchlock/conch/internal/trace"
)

// Traces of released peers mark two kinds of events only by their reasons.
func TestReasonsOfReleasedPeers(t *testing.T) {
	if e := (trace.Event{Kind: trace.Note, Reason: "3 events lost: they could not be written"}); !e.LostEvents() {
		t.Errorf("%q is not taken for lost events", e.Reason)
	}
	if want := "given back: the caller had given up"; trace.GivenBack != want {
		t.Errorf("GivenBack is %q, want %q", trace.GivenBack, want)
	}
}
