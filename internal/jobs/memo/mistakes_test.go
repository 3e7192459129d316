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
		{"other time zone data runs a job again", "OtherTimeZoneDataShares", "Memo.complete", "if sameZone {", "if sameZone && false {"},
		{"a run that is dated in the future counts", "WrongClock", "timetable.addListed", "isFuture(at, t.now)", "false"},
		{"a run counts for a period that is far ahead", "WrongClock", "timetable.addListed", "ok && isEarly(p, at)", "false"},
		{"runs are recorded by a wrong clock", "WrongClock", "Memo.BeginStart", "s.At = m.ClusterTime(s.At)", ""},
		{"attempts are not counted", "Attempts", "Memo.useAttempt", "uint32(used+1)", "uint32(used)"},
		{"one more attempt is allowed", "Attempts", "Memo.exhausted", "m.used(s.Key) >= limit", "m.used(s.Key) > limit"},
		{"a start without a limit escapes it", "Attempts", "Memo.limitOf", "cmp.Or(s.Attempts, int(m.count(s.Key).GetAttempts()))", "s.Attempts"},
		{"each name of a zone has its own attempts", "Attempts", "workOf", `key = "period " + p.Identity()`, "key = p.Key()"},
		{"a repeated call uses two attempts", "Attempts", "Memo.ReturnAttempt", "c.Used--", ""},
		{"a hold gives back the attempt of another", "ReturnAttempt", "Memo.ReturnAttempt", "!ok ||", "!ok && false ||"},
		{"a rerun gives back an attempt that it has not used", "ReturnAttempt", "Memo.ReturnAttempt", " || m.kept.GetBegun().GetRerun()", ""},
		{"a hold undoes the start of another", "UndoStart", "Memo.UndoStart", "; !ok {", "; !ok && false {"},
		{"an undone start hides an unfinished run", "UndoStart", "Memo.UndoStart", "old.kept.GetBegun()", "nil"},
		{"a rerun uses up an attempt", "Rerun", "Memo.begin", "if !s.Rerun {", "if true {"},
		{"a failed rerun makes a job fail that has succeeded", "Rerun", "Memo.begin", "a.After = nil", ""},
		{"a paused job runs", "Pause", "Memo.judge", "case pause != nil:", "case pause != nil && v.Done != \"\":"},
		{"a restore lowers a count", "Restore", "Memo.restoreLimit", "max(own.GetUsed(), c.GetUsed())", "c.GetUsed()"},
		{"the count of an earlier release is for no zone", "Attempts", "sameCount", `a.GetKey() == "" || `, ""},
		{"a restore replaces a newer declaration", "RestoreOfALine", "Memo.Restore", "k.GetCrontab(), s.GetCrontab()", "s.GetCrontab(), k.GetCrontab()"},
		{"a new schedule counts for earlier times", "NewScheduleCounts", "Memo.SetSchedule", "if changes {", "if changes && false {"},
		{"a restore drops a pause", "Restore", "Memo.restorePauses", "m.kept.Pause = p", ""},
		{"an early start counts for the previous time", "EarlyStart", "../period/Schedule.For", "t = t.Add(Early)", ""},
		{"a success keeps the output", "DetailsOfFailuresAge", "Memo.ageFailures", `= "",`, "= latest.GetOutput(),"},
		{"a failure outgrows the room of an earlier release", "DetailsTakeNoRoom", "Memo.Fail", "m.size()", "MaxSize"},
		{"a missing program uses an attempt", "FailStart", "Memo.FailStart", "(s.At), true", "(s.At), false"},
		{"a missing program hides an unfinished run", "FailStart", "Memo.FailStart", " || m.kept.GetBegun() != nil", ""},
		{"a retry brings a removed job back", "RetryEnds", "Retry.Check", "case !listed:", "case !listed && false:"},
	} {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{In: m.in, Old: m.old, New: m.new}, m.tests, "2m")
	}
}
