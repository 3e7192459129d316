package state_test

import (
	"encoding/binary"
	"errors"
	"reflect"
	"slices"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
	"github.com/conchlock/conch/internal/peer/state"
)

// oldCopyFixture is what markedDir makes of the record pinned.
const oldCopyFixture = "version-8/old-copy.db"

// oldMemos are in oldCopyFixture.
func oldMemos() []algo.LockMemo {
	return []algo.LockMemo{{Lock: "import", Memo: algo.Memo{Number: 7, Text: "4711"}}}
}

// markedDir returns a directory of the peer a that is marked as an old copy.
func markedDir(t *testing.T, r membership.Record) string {
	t.Helper()
	dir := t.TempDir()
	s := open(t, dir, "a")
	if err := errors.Join(s.KeepMembership(r), s.Store(oldMemos()), s.MarkOldCopy()); err != nil {
		t.Fatal(err)
	}
	crash(t, s)
	return dir
}

// wantOldCopy checks that all ways to ask agree, and that the records are there.
func wantOldCopy(t *testing.T, dir string, want bool) {
	t.Helper()
	if got, err := state.IsOldCopy(dir); got != want || err != nil {
		t.Errorf("IsOldCopy returns %t, %v", got, err)
	}
	if c, err := state.Inspect(dir); c.OldCopy != want || !reflect.DeepEqual(c.Memos, oldMemos()) || err != nil {
		t.Errorf("Inspect returns %+v, %v", c, err)
	}
	s, err := state.Open(dir, "a", state.Moment{Wall: now})
	if err == nil {
		shut(t, s)
	}
	if errors.Is(err, state.ErrOldCopy) != want || err != nil && !want {
		t.Errorf("Open returns %v", err)
	}
}

func TestOldCopyDoesNotOpen(t *testing.T) {
	for _, dir := range []string{markedDir(t, pinned()), copyOf(t, oldCopyFixture)} {
		wantOldCopy(t, dir, true)
		wantOldCopy(t, dir, true) // A refused start does not count.
	}
}

func TestOldCopyThatAnEarlierReleaseHasStarted(t *testing.T) {
	dir := copyOf(t, oldCopyFixture)
	edit(t, dir, func(b *bbolt.Bucket) error {
		key := []byte("incarnation")
		return b.Put(key, binary.BigEndian.AppendUint64(nil, binary.BigEndian.Uint64(b.Get(key))+1))
	})
	wantOldCopy(t, dir, false)
	wantOldCopy(t, dir, false)
}

func TestOldCopyThatKnowsOfItsRemoval(t *testing.T) {
	r := pinned()
	r.Configuration.Members = slices.Clone(r.Configuration.Members)
	r.Configuration.Members[0].Name = "aa"
	wantOldCopy(t, markedDir(t, r), false)
}

func TestOldCopyIsRecovered(t *testing.T) {
	dir := copyOf(t, oldCopyFixture)
	plan, err := state.PlanRecovery([]string{dir}, 0, now)
	if err != nil || !slices.Equal(plan.OldCopies, []algo.PeerName{"a"}) {
		t.Fatalf("the plan is %+v, %v", plan, err)
	}
	if err := state.Recover(dir, plan.Recovery); err != nil {
		t.Fatal(err)
	}
	wantOldCopy(t, dir, false)
}
