package state_test

import (
	"encoding/binary"
	"errors"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/state"
)

// stubbed is what testdata/version-3/outlived.db has promised.
func stubbed() []algo.Promise {
	term := algo.Stamp{Time: 5, Peer: "b", Incarnation: 2}
	whole := algo.Ticket{Term: term, Number: 7, Key: math.MaxUint64, Move: 3}
	part := algo.Ticket{Term: term, Number: 8, Share: algo.Share{Take: 1, Of: 3}, Key: 9}
	return []algo.Promise{
		{Lock: "x", Term: term, Ballot: 1, Ceiling: 100, Expiry: 6000, Stubs: []algo.Stub{{Ticket: whole, Carrier: "c", Incarnation: 4, Until: 9000}}},
		{Lock: "y", Stubs: []algo.Stub{{Ticket: part, Carrier: "a", Incarnation: 1, Void: true, Revoked: true, Until: 8000}}},
	}
}

func sameBoot() state.Moment { return state.Moment{Wall: now, Boot: "one", Now: 2000} }

func stoppedWithStubs(t *testing.T, outlived bool) (dir string) {
	t.Helper()
	dir = t.TempDir()
	s := openAt(t, dir, "a", sameBoot())
	if err := s.Keep(stubbed(), 1000, outlived); err != nil {
		t.Fatal(err)
	}
	shut(t, s)
	return dir
}

// wantStubs starts twice, because a start that takes no step must change nothing.
func wantStubs(t *testing.T, dir string, outlived bool) {
	t.Helper()
	for range 2 {
		s := openAt(t, dir, "a", sameBoot())
		if got, kept := s.Kept(); !kept || s.Crashed() != outlived || !reflect.DeepEqual(got, stubbed()) {
			t.Errorf("outlived %t: crashed %t, kept %t %v", outlived, s.Crashed(), kept, got)
		}
		shut(t, s)
	}
}

func TestStubsAreKept(t *testing.T) {
	for _, outlived := range []bool{false, true} {
		wantStubs(t, stoppedWithStubs(t, outlived), outlived)
	}
}

func TestVersion3(t *testing.T) {
	dir := t.TempDir()
	text, err := os.ReadFile("testdata/version-3/outlived.db")
	if err := errors.Join(err, os.WriteFile(filepath.Join(dir, state.File), text, 0o600)); err != nil {
		t.Fatal(err)
	}
	wantStubs(t, dir, true)
}

// An earlier version takes an outlived peer for crashed. Once it has run, the promises that it
// has left in place are no longer all.
func TestOutlivedAndRolledBack(t *testing.T) {
	dir := stoppedWithStubs(t, true)
	edit(t, dir, func(b *bbolt.Bucket) error {
		if b.Get([]byte("stop")) != nil {
			t.Error("an earlier version would find a clean stop")
		}
		key := []byte("incarnation")
		return b.Put(key, binary.BigEndian.AppendUint64(nil, binary.BigEndian.Uint64(b.Get(key))+1))
	})
	s := openAt(t, dir, "a", sameBoot())
	defer shut(t, s)
	if _, kept := s.Kept(); kept || !s.Crashed() {
		t.Errorf("kept %t, crashed %t", kept, s.Crashed())
	}
}
