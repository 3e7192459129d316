package mutextest

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/conchlock/conch"
)

// notes are left by one holder and seen by the next, at whichever peer.
func notes(t *testing.T, s []Source) {
	before := ""
	for i := range 6 {
		hold := lock(t, s[i%3], "x")
		sees(t, hold, before)
		before += "é\x00"
		if err := hold.SetNote(t.Context(), []byte(before)); err != nil {
			t.Fatal(err)
		}
		sees(t, hold, before)
		unlock(t, hold)
	}
	hold := lock(t, s[0], "x")
	if err := hold.SetNote(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	sees(t, hold, "")
	unlock(t, hold)
	if err := hold.SetNote(t.Context(), nil); !errors.Is(err, conch.ErrUnlocked) {
		t.Errorf("SetNote after Unlock: %v", err)
	}
	if _, err := hold.Note(t.Context()); !errors.Is(err, conch.ErrUnlocked) {
		t.Errorf("Note after Unlock: %v", err)
	}
	hold = lock(t, s[1], "y")
	defer unlock(t, hold)
	sees(t, hold, "") // each lock has its own
	if err := hold.SetNote(t.Context(), []byte(strings.Repeat("n", conch.MaxNote+1))); err == nil || !strings.Contains(err.Error(), "4097 bytes, at most 4096") {
		t.Errorf("a note that is too long: %v", err)
	}
	several(t, hold)
}

// several callers share a hold, and one of their notes is left.
func several(t *testing.T, hold *conch.Hold) {
	var callers sync.WaitGroup
	for i := range 5 {
		callers.Go(func() {
			if err := hold.SetNote(t.Context(), fmt.Append(nil, "note ", i)); err != nil {
				t.Error(err)
			}
		})
	}
	callers.Wait()
	if note, err := hold.Note(t.Context()); err != nil || len(note) != len("note 0") {
		t.Errorf("the note is %q, %v", note, err)
	}
}

func sees(t *testing.T, hold *conch.Hold, want string) {
	t.Helper()
	if note, err := hold.Note(t.Context()); err != nil || string(note) != want || (note == nil) != (want == "") {
		t.Errorf("the note is %q, %v; want %q", note, err, want)
	}
}
