package locker_test

import (
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/overlay"
)

// TestMistakes breaks the rules of Close, and demands that a test catches it:
//
//	CONCH_TESTS=deep go test ./internal/hold/locker -run TestMistakes -v
func TestMistakes(t *testing.T) {
	for _, m := range []struct{ what, tests, in, old, new string }{
		{"Close does not wait for a function", "CloseInside", "Work.beginClosing", "w.running == 0", "true"},
		{"Close frees a lock when its wait is over", "CloseInside", "Work.Close", "return ErrStillRunning", "w.setIdle()\n\t\treturn ErrStillRunning"},
		{"Close does not wait for Unlock", "CloseWaitsForUnlock", "Work.checkHolds", "w.holds.Load() == 0", "true"},
		{"an Unlock before Close ends the wait for later holds", "CloseWaitsForUnlock", "Work.checkHolds", "w.Err() != nil && ", ""},
		{"a second Unlock counts for another hold", "CloseWaitsForUnlock", "../../../Hold.unlock", "!repeated", "!repeated || true"},
		{"a refused Lock counts for another hold", "CloseWaitsForUnlock", "Work.AddHold", "w.DropHold()", "w.DropHold()\nw.DropHold()"},
		{"a function begins during Close", "CloseEndsAllWaits", "Work.Enter", "err != nil", "err != nil && false"},
		{"a job that Close has stopped counts as done", "CloseLeavesAJob", "../../../Hold.finish", "h.mutex.work.Bind(ctx)", "context.WithCancel(ctx)"},
		{"a job that may have run gets its attempt back", "CloseRefusesTheRun", "../../../Hold.Run", "return cmp.Or(publicCause(h.inner.Err()), err)", "h.undoBegin()\nreturn err"},
	} {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{In: m.in, Old: m.old, New: m.new}, m.tests, "1m", "../../apitest")
	}

	leavesAtOnce := overlay.Edit{In: "Work.Keep", Old: "return w.Leave", New: "w.Leave()\n\treturn func() {}"}
	overlay.Mistake(t, longtest.Deep(), "Close does not wait for a job to give its attempt back", leavesAtOnce, "KeepOutlasts", "1m")
}
