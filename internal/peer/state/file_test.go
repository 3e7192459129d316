package state_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/state"
)

// A file that was cut off anywhere is refused, with the advice to remove it, or has lost
// nothing. It kills nobody, and when it is removed, the peer starts.
func TestTruncated(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, state.File)
	if err := state.Create(dir, "a"); err != nil {
		t.Fatal(err)
	}
	s := open(t, dir, "a")
	if err := s.RaiseFloor(7); err != nil {
		t.Fatal(err)
	}
	shut(t, s)
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	refused := 0
	for size := 1; size < len(whole); size += 511 {
		if err := os.WriteFile(path, whole[:size], 0o600); err != nil {
			t.Fatal(err)
		}
		s, err := state.Open(dir, "a", state.Moment{Wall: now})
		if err == nil {
			if s.Floor() != 7 || s.Incarnation() != 2 {
				t.Errorf("cut off after %d of %d bytes, it begins as incarnation %d with floor %d", size, len(whole), s.Incarnation(), s.Floor())
			}
			shut(t, s)
			continue
		}
		refused++
		if !strings.Contains(err.Error(), path) || !strings.Contains(err.Error(), "remove it") {
			t.Errorf("cut off after %d bytes: %v", size, err)
		}
	}
	if refused < 10 {
		t.Errorf("refused %d times", refused)
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	shut(t, open(t, dir, "a"))
}

// A file that is cut off while the peer runs costs it what it wants to keep, and no more.
func TestTruncatedWhileItIsOpen(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir, "a")
	if err := os.Truncate(filepath.Join(dir, state.File), 1); err != nil {
		shut(t, s)
		t.Skip("the system does not allow that: ", err)
	}
	for range 2 {
		if _, err := s.Raise(s.Start() + 1); err == nil || !strings.Contains(err.Error(), "is damaged") {
			t.Errorf("raise: %v", err)
		}
	}
	if err := s.Keep(nil, algo.Never, false); err == nil {
		t.Error("a stop is kept in a file that is damaged")
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}

// What the system refuses is said as it is. Nobody shall remove a file for it.
func TestNoDamage(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, state.File), 0o700); err != nil { // cannot be opened, by root neither
		t.Fatal(err)
	}
	if s, err := state.Open(dir, "a", state.Moment{Wall: now}); err == nil {
		shut(t, s)
		t.Error("opened a directory")
	} else if strings.Contains(err.Error(), "remove") || strings.Contains(err.Error(), "damage") {
		t.Error(err)
	}
}

// A file that another process keeps locked for a moment more, as one that was killed may do,
// keeps nobody out.
func TestOpensAfterAMoment(t *testing.T) {
	dir := t.TempDir()
	if err := state.Create(dir, "a"); err != nil {
		t.Fatal(err)
	}
	old := open(t, dir, "a")
	closed := make(chan error, 1)
	time.AfterFunc(200*time.Millisecond, func() { closed <- old.Close() })
	shut(t, open(t, dir, "a"))
	if err := <-closed; err != nil {
		t.Error(err)
	}
}
