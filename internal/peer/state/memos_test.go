package state_test

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/state"
)

func memo(lock string, number algo.Token, text string) algo.LockMemo {
	return algo.LockMemo{Lock: lock, Memo: algo.Memo{Number: number, Text: text}}
}

func wantMemos(t *testing.T, dir string, blank bool, want ...algo.LockMemo) {
	t.Helper()
	s := open(t, dir, "a")
	defer shut(t, s)
	if list, got := s.Memos(); got != blank || !reflect.DeepEqual(list, want) {
		t.Errorf("it remembers %v, blank %v; want %v, %v", list, got, want, blank)
	}
}

func store(t *testing.T, dir string, list ...algo.LockMemo) {
	t.Helper()
	s := open(t, dir, "a")
	defer shut(t, s)
	if err := s.Store(list); err != nil {
		t.Fatal(err)
	}
}

// What is stored is there after a restart, the newest of each lock.
func TestMemos(t *testing.T) {
	dir := t.TempDir()
	if err := state.Create(dir, "a"); err != nil {
		t.Fatal(err)
	}
	wantMemos(t, dir, false)
	long := strings.Repeat("\x00\xff", algo.MaxMemo/2)
	store(t, dir, memo("y", 3, "third"), memo("x", 7, long), memo("y", 2, "second"))
	wantMemos(t, dir, false, memo("x", 7, long), memo("y", 3, "third"))
	store(t, dir, memo("y", 9, "")) // removed, which is something to remember
	wantMemos(t, dir, false, memo("x", 7, long), memo("y", 9, ""))
	erase := func(lock string, number algo.Token) algo.LockMemo {
		return algo.LockMemo{Lock: lock, Memo: algo.Memo{Number: number, Erase: true}}
	}
	store(t, dir, erase("x", 7), erase("y", 8), erase("z", 1)) // Only the empty memo with that number goes.
	wantMemos(t, dir, false, memo("x", 7, long), memo("y", 9, ""))
	store(t, dir, erase("y", 9))
	wantMemos(t, dir, false, memo("x", 7, long))
	store(t, dir, memo("y", 10, "before"), erase("", 1), memo("z", 11, "after")) // Without a lock, all go.
	wantMemos(t, dir, true, memo("z", 11, "after"))
}

// A directory that Open makes may stand for one that was lost, until the peer has all that
// others remember.
func TestBlank(t *testing.T) {
	dir := t.TempDir()
	wantMemos(t, dir, true)
	store(t, dir, memo("x", 1, "one"))
	wantMemos(t, dir, true, memo("x", 1, "one"))
	store(t, dir, algo.LockMemo{})
	wantMemos(t, dir, false, memo("x", 1, "one"))
	if _, blank := state.WallClock(now).Memos(); !blank || state.WallClock(now).Store([]algo.LockMemo{{}}) != nil {
		t.Error("a peer without a directory says that it remembers everything")
	}
}

// The first release remembered nothing, and there is nothing that its directory has lost.
func TestMemosOfFirstRelease(t *testing.T) {
	dir := t.TempDir()
	text, err := os.ReadFile(filepath.Join("testdata/first-release/killed.db"))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, state.File), text, 0o600); err != nil {
		t.Fatal(err)
	}
	wantMemos(t, dir, false)
	store(t, dir, memo("x", 1, "one"))
	wantMemos(t, dir, false, memo("x", 1, "one"))
}
