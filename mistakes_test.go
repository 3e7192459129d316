package conch_test

import (
	"testing"

	"github.com/conchlock/conch/internal/lab/longtest"
	"github.com/conchlock/conch/internal/lab/overlay"
)

// mistakes are rules of runs that are done once, and of leaders, each broken on purpose, and
// the tests that must notice.
var mistakes = []struct{ what, tests, file, old, new string }{
	{"a run that has failed counts as done", "OnceMore", "mutex.go", "if err == nil && h.isRun()", "if h.isRun()"},
	{"nobody looks whether it is done", "Every|OnceMore", "once.go", "if r.Key == key {", "if false {"},
	{"it runs if that is not known", "OnceMore", "once.go", `return fmt.Errorf("whether %q is done is not known: %w", key, err)`, "return nil"},
	{"a loss while looking ends the wait", "OnceMore", "once.go", "errors.Is(err, ErrLost) && ctx.Err() == nil", "errors.Is(err, ErrLost) && ctx.Err() != nil"},
	{"periods begin with the zone of the caller", "Period", "once.go", "t.UTC().Add(-at)", "t.Add(-at)"},
	{"periods begin where they like", "Period", "once.go", ".Truncate(every).Add(at)", ".Truncate(every)"},
	{"the lead is given up too early", "LeadEndsWithContext", "mutex.go", "	err := f(within)\n", "	h.Unlock()\n	err := f(within)\n"},
	{"a lost lead is lost for ever", "LeadAfterLoss", "lead.go", "!errors.Is(context.Cause(hold.Context()), ErrLost)", "!errors.Is(context.Cause(hold.Context()), ErrClosed)"},
	{"a leader hears nothing of a loss", "LeadAfterLoss", "mutex.go", "cancel(context.Cause(h.Context()))", "_ = 0"},
	{"a leader waits for itself", "LeadInsideLead", "mutex.go", "m.inner().Holds(ctx)", "false"},
	{"a panic keeps the lead", "LeadPanics", "mutex.go", "if !unlocked {", "if unlocked {"},
}

// TestMistakes makes every mistake and demands that a test notices:
//
//	CONCH_TESTS=deep go test . -run TestMistakes -v
func TestMistakes(t *testing.T) {
	t.Parallel()
	for _, m := range mistakes {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{File: m.file, Old: m.old, New: m.new}, m.tests, "1m")
	}
}
