package memo_test

import (
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/overlay"
)

// TestMistakes breaks the rules of the record, and demands that a test notices.
func TestMistakes(t *testing.T) {
	t.Parallel()
	for _, m := range []struct{ what, tests, in, old, new string }{
		{"a period behind the horizon runs", "BacklogOfPeriods", "Memo.Check", "if m.tooOld(key) {", "if false {"},
		{"a dropped key leaves no fingerprint", "BacklogOfKeys", "Memo.leaveFingerprint", "m.keepLowest(slices.Concat(f.GetFingerprints(), fingerprint(key)))", ""},
		{"the horizon passes a period that lasts", "TwoLengths", "Memo.nextToDrop", "ok && !p.End().After(now) && (end.IsZero() || p.End().Before(end))", "ok && end.IsZero()"},
		{"earlier versions drop nothing", "EarlierVersion", "Memo.catchUp", "if bytes.Equal(f.GetNewest(), newest) {", "if true {"},
		{"no room is reserved for the result", "Room", "Memo.reserve", "m.kept.Padding = make([]byte, lacks)", ""},
		{"two names of a zone are two periods", "TwoNames", "sameWork", "return ok && p.Same(q)", "return ok && p.Key() == q.Key()"},
		{"a run that is dated in the future counts", "WrongClock", "timetable.add", "!ok || isFuture(r.at, t.now)", "!ok"},
		{"a run counts for a period that is far ahead", "WrongClock", "timetable.add", "ok && isEarly(p, r.at)", "false"},
		{"runs are recorded by a wrong clock", "WrongClock", "Memo.BeginStart", "s.At = m.ClusterTime(s.At)", ""},
	} {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{In: m.in, Old: m.old, New: m.new}, m.tests, "2m")
	}
}
