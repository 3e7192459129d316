package state_test

import (
	"maps"
	"math"
	"testing"

	"github.com/conchlock/conch/internal/jobs/reservation"
)

// timeLeft is in testdata/version-7/timers.db.
func timeLeft() reservation.TimeLeft { return reservation.TimeLeft{7: 0, math.MaxUint64: 987654321} }

func keepTimers(t *testing.T, dir string, left reservation.TimeLeft) {
	t.Helper()
	s := open(t, dir, "a")
	if err := s.KeepTimers(left); err != nil {
		t.Fatal(err)
	}
	shut(t, s)
}

func wantTimers(t *testing.T, dir string, want reservation.TimeLeft) {
	t.Helper()
	s := open(t, dir, "a")
	if got := s.Timers(); !maps.Equal(got, want) {
		t.Errorf("got the timers %v, want %v", got, want)
	}
	crash(t, s)
}

func TestTimersAreKept(t *testing.T) {
	written := copyOf(t, "version-6/pinned.db")
	wantTimers(t, written, nil)
	keepTimers(t, written, timeLeft())
	for _, dir := range []string{written, copyOf(t, "version-7/timers.db")} {
		wantTimers(t, dir, timeLeft())
		wantTimers(t, dir, timeLeft()) // after a crash
		keepTimers(t, dir, nil)
		wantTimers(t, dir, nil)
	}
}

func TestDamagedTimersAreIgnored(t *testing.T) {
	dir := copyOf(t, "version-7/timers.db")
	replaceBytes(t, dir, "987654321", "187654321")
	wantTimers(t, dir, nil)
}
