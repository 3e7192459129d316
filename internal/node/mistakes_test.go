package node_test

import (
	"testing"

	"github.com/conchlock/conch/internal/lab/longtest"
	"github.com/conchlock/conch/internal/lab/overlay"
)

// mistakes are rules of steering and of time, each broken on purpose, and the tests that must notice.
var mistakes = []struct{ what, tests, file, old, new string }{
	{"a hold that was ended is left at once", "ForcedHold", "steer.go", "h.alarm = h.deadline\n", "h.alarm = now\n"},
	{"a hold that was ended is renewed", "ForcedHold", "guard.go", "	if h.cause != nil {\n		return false\n	}\n	h.deadline", "	h.deadline"},
	{"nothing ends it when its lease does", "ForcedHold", "steer.go", "h.alarm = h.deadline\n", "h.alarm = algo.Never\n"},
	{"its caller is not told", "ForcedHold", "steer.go", "	h.finish(cause)\n	if", "	if"},
	{"any hold of the lock is meant", "SteerMeans", "steer.go", "if l.hold != nil && l.hold.token == token {", "if l.hold != nil {"},
	{"nobody hears that it was asked", "Changed", "steer.go", "	n.notify(name)\n", ""},
	{"nobody hears that another one waits", "Changed", "locks.go", "		n.together(l)\n		n.notify(l.name)\n	}\n	if w", "		n.together(l)\n	}\n	if w"},
	{"nobody hears that somebody gives up", "Changed", "locks.go", "	n.notify(l.name)\n	if i == 0", "	if i == 0"},
	{"a context ends by a slow timer", "SlowTimers", "guard.go", "tickMin)))) // now", "tickMin)*10/9))) // now"},
	{"the process is ticked by a slow timer", "SlowTimers", "lease.go", "tickMin))))", "tickMin)*10/9)))"},
	{"nobody hears of steps", "Changed", "step.go", "	n.notify(in.Lock)\n", ""},
}

// TestMistakes makes every mistake and demands that a test notices:
//
//	CONCH_TESTS=deep go test ./internal/node -run TestMistakes -v
func TestMistakes(t *testing.T) {
	for _, m := range mistakes {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{File: m.file, Old: m.old, New: m.new}, m.tests, "1m")
	}
}
