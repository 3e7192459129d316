package mux

import (
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/overlay"
)

// mistakes lose answers.
var mistakes = []struct{ what, tests, in, old, new string }{
	{"half an answer is thrown away", "GivenUpWithinAnswer", "reader.next", "			return frame{}, torn(err, lengthSize)\n", "			r.left = nil\n			return frame{}, torn(err, lengthSize)\n"},
	{"nobody reads for the others", "ReadingIsHandedOn", "Client.readFor", "	if others {", "	if others && c.busy == nil {"},
	{"a server closes before the client has read", "CloseLingers", "served.awaitHangUp", "if left <= 0 {", "if left <= time.Hour {"},
	{"a slow client's answers are cut off", "CloseLingers", "Server.Close", "max(s.limits.Close, c.lingerLeft())", "s.limits.Close"},
	{"a failed write drops the unread answers", "FailedWriteKeeps", "Client.Call", "errors.Is(err, os.ErrDeadlineExceeded)", "err != nil"},
	{"the deadline of who gave up stays", "GivenUpWithinAnswer", "Client.readFor", "conn.SetReadDeadline(time.Time{})", "_ = conn"},
}

// TestMistakes makes every mistake and demands that a test notices:
//
//	CONCH_TESTS=deep go test ./internal/rpc/mux -run TestMistakes -v
func TestMistakes(t *testing.T) {
	for _, m := range mistakes {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{In: m.in, Old: m.old, New: m.new}, m.tests, "1m")
	}
}
