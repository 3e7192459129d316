package state_test

import (
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/overlay"
)

// TestMistakes breaks the rules for damaged files and for a recovery, and demands that a test notices.
func TestMistakes(t *testing.T) {
	for _, m := range []struct{ what, tests, in, old, new string }{
		{"any memo is intact", "DamagedMemoIsDropped", "readMemos", "ok = bytes.Equal(sum, memoChecksum(key, value))", ""},
		{"an earlier release excuses all damage", "DamageWhileAnEarlierReleaseRan", "readMemos", " || bytes.HasPrefix(sum, value[:numberSize])", ""},
		{"a stale checksum is damage", "EarlierReleaseHasWrittenAgain", "sealed", "== latestID(tx)", "> 0"},
		{"a voter with a damaged memo is not blank", "DamagedMemoIsDropped", "keepOnly", "markBlank(tx, damage), ", ""},
		{"a voter with a damaged memo does not abstain", "DamagedMemoIsDropped", "keepOnly", "b.Delete(keyStop), ", ""},
		{"any saved time is intact", "DamagedTimersAreIgnored", "readTimers", "checksum(timers, text)", "sum"},
		{"any floor is intact", "OtherDamageIsRefused", "verify", "sums == nil ||", "true ||"},
		{"a damaged header undoes a transaction", "DamagedHeaderIsRefused", "checkPages", "sum.Sum64() != uint64At(meta, metaSize)", "false"},
		{"a claim is adopted while its owner writes it", "UnreadableClaim", "file.adoptBlankClaim", "(patience); !blank()", "(patience); false"},
		{"a copy passes for the open file", "ProbeCompares", "file.checkPlace", "os.SameFile(open, named)", "named != nil"},
		{"a move to another disk passes for a rename", "ProbeCompares", "unlinked", "stat.Nlink == 0", "stat == nil"},
		{"an old copy opens", "OldCopyDoesNotOpen", "State.begin", "s.isOldCopy(b)", "false"},
		{"the mark of an old copy outlasts a start", "OldCopyThatAnEarlierReleaseHasStarted", "State.isOldCopy", "marked != latest", "marked > latest"},
		{"a recovery leaves the mark of an old copy", "OldCopyIsRecovered", "Recover", "b.Delete(keyOldCopy), ", ""},
		{"an empty file is a new one", "EmptyFileIsRefused", "openPath", `return nil, f.damaged("it is empty")`, "_, _ = f, os.Remove(f.path)"},
	} {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{In: m.in, Old: m.old, New: m.new}, m.tests, "1m")
	}
	for _, m := range []struct{ what, in, old, new string }{
		{"a recovery forgets the floors of the other survivors", "plan", "max(p.Floor, c.Floor)", "p.Floor"},
		{"a recovery forgets the tokens that only the lost voters knew", "PlanRecovery", "max(0, wall.UnixMicro())", "0"},
		{"a recovery keeps the first note that it finds", "newestMemos", "m.Number > newest[m.Lock].Number", "newest[m.Lock].Number == 0"},
	} {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{In: m.in, Old: m.old, New: m.new}, "^TestRecovery", "2m", "..")
	}
}
