package ask

import (
	"testing"

	"github.com/conchlock/conch/view"
)

func TestNotAnyMemberCanStopBesideDeletedState(t *testing.T) {
	warnings := []view.Warning{{Peer: "a", Kind: view.ProblemDiskLow}, {Peer: "c", Kind: view.ProblemStateDeleted, Text: "do not stop"}}
	if got := unlessStateDeleted(warnings[:1]); !got.Safe {
		t.Errorf("beside a disk that fills: %+v", got)
	}
	if got := unlessStateDeleted(warnings); got != (view.Stop{Unknown: true, Reason: "voter c: do not stop"}) {
		t.Errorf("beside a deleted state: %+v", got)
	}
}
