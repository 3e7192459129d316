package pipe

import (
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/overlay"
)

// TestMistakes breaks the safety rules of the server, and demands that a test notices:
//
//	CONCH_TESTS=deep go test ./internal/pipe -run TestMistakes -v
func TestMistakes(t *testing.T) {
	for _, m := range []struct{ what, tests, in, old, new string }{
		{"a promise reaches beyond the lease", "TestPromiseEndsBeforeTheLease", "server.promise", "time.Until(h.held.Deadline())", "2 * h.held.TTL()"},
		{"a promise ignores a slow clock", "TestFrozenProgramLosesItsLock", "server.promise", "max(valid/slowClock, lease.Margin(valid))", "lease.Margin(valid)"},
		{"a lock is given back before its promise has ended", "TestHoldLastsWhileItIsKept", "server.promise", "max(h.ends, ends)", "min(h.ends, ends)"},
		{"a frozen program keeps its lock", "TestFrozenProgramLosesItsLock", "server.expire", "return h.lose(why)", "return nil"},
		{"a hold that has expired takes notes and results", "TestFrozenProgramLosesItsLock", "server.holdOf", "h.expiry != nil", "false"},
		{"a frozen waiter gets a promise", "TestOnlyAQuickAndCheapGrantHasAPromise", "server.grant", "isCheap && now.Sub(c.read) < shortWait", "isCheap"},
		{"a frozen job gets its attempt back", "TestOnlyCompleteMakesAJobDone", "server.expire", "h.stage == granted", "true"},
		{"a release makes a job done", "TestOnlyCompleteMakesAJobDone", "hold.release", "h.held.Fail(ctx, errors.New(reason))", "errors.Join(errors.New(reason), h.held.Complete(ctx))"},
		{"a lost run counts as finished", "TestOnlyCompleteMakesAJobDone", "releaseRequest.begin", "case r.Lost:", "case false:"},
		{"the calls of a hold overtake each other", "TestCallsOfAHoldKeepTheirOrder", "hold.inTurn", "previous != nil", "false"},
		{"a run that has succeeded gets its attempt back", "TestSuccessThatIsNotRecordedKeepsItsAttempt", "cancelRequest.begin", "h.stage != completed", "true"},
		{"a late cancel leaves the attempt used", "TestCancelReturnsTheAttempt", "../jobs/memo/Memo.UndoStartLate", "m.ReturnAttempt(token)", ""},
		{"a late cancel hides an unfinished run", "TestCancelKeepsAnEarlierRunUnfinished", "../jobs/memo/Memo.UndoStartLate", "if isForgotten {", "if isForgotten || true {"},
		{"the end of the input releases locks", "TestEndOfInputIsACrash", "server.stop", "h.stage >= promised", "false"},
		{"the end of the input closes a client with holds", "TestEndOfInputIsACrash", "server.finish", "if !crashed {", "if crashed || true {"},
		{"an unknown field is ignored", "TestWrongRequestCostsNoHold", "parse", "options := strict", "options := lenient"},
		{"a key that is null is ignored", "TestWrongRequestCostsNoHold", "refuseNull", "d.PeekKind() == 'n'", "false"},
	} {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{In: m.in, Old: m.old, New: m.new}, m.tests, "2m")
	}
}
