package memo

import (
	"strings"
	"testing"
	"time"
)

// A full store takes only a memo that does not grow.
func TestInterruptTakesNoRoom(t *testing.T) {
	var m Memo
	now := time.Unix(1.8e9, 0)
	if _, err := m.BeginStart(Start{Run: Run{Key: "k", At: now}}, 7); err != nil {
		t.Fatal(err)
	}
	before := m.size()
	if m.Interrupt(8, "another hold") || !m.Interrupt(7, strings.Repeat("é", MaxError)) || m.Interrupt(7, "again") {
		t.Error("only the first reason for the run's own hold counts")
	}
	if m.size() > before || m.Job("x", 7, now).Running == nil {
		t.Errorf("the memo has grown from %d to %d bytes, or its run is over", before, m.size())
	}
}

// Only a run that has left no result has an unknown end.
func TestInstantFailureHasAnEnd(t *testing.T) {
	m, now := new(Memo), time.Now()
	if _, err := m.BeginStart(Start{Run: Run{Key: "k", At: now}}, 7); err != nil {
		t.Fatal(err)
	}
	if err := m.Fail(7, now, 0, "no paper"); err != nil {
		t.Fatal(err)
	}

	failure := m.Job("x", 0, now).Failure
	if _, known := failure.End(); !known {
		t.Errorf("the end of %+v is unknown", failure)
	}
}
