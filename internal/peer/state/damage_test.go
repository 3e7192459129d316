package state_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/state"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// replaceBytes changes the file as a bad disk would.
func replaceBytes(t *testing.T, dir, old, new string) {
	t.Helper()
	path := filepath.Join(dir, state.File)
	data, err := os.ReadFile(path)
	if err != nil || !bytes.Contains(data, []byte(old)) {
		t.Fatalf("the file does not have %q: %v", old, err)
	}
	if err := os.WriteFile(path, bytes.ReplaceAll(data, []byte(old), []byte(new)), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestVersion5(t *testing.T) {
	wantMemos(t, copyOf(t, "version-5/clean.db"), false, memo("x", 1, "one"), memo("y", 2, "two"), memo("z", 3, ""))
}

// A release without checksums has opened version-5/clean.db. It has replaced, added and erased a
// memo, raised the floor, and crashed. None of that is damage, and all of it is protected afterwards.
func TestEarlierReleaseHasWrittenAgain(t *testing.T) {
	dir := copyOf(t, "version-5/rolled-back.db")
	for range 2 {
		wantMemos(t, dir, false, memo("w", 5, "added"), memo("x", 4, "newer"), memo("y", 2, "two"))
	}
	if c, err := state.Inspect(dir); err != nil || c.Floor != 200 {
		t.Errorf("the floor is %d, %v", c.Floor, err)
	}
	replaceBytes(t, dir, "newer", "never")
	wantMemos(t, dir, true, memo("w", 5, "added"), memo("y", 2, "two"))
}

// The checksum of a memo that the earlier release has left alone still counts.
func TestDamageWhileAnEarlierReleaseRan(t *testing.T) {
	dir := copyOf(t, "version-5/rolled-back.db")
	replaceBytes(t, dir, "two", "too")
	wantMemos(t, dir, true, memo("w", 5, "added"), memo("x", 4, "newer"))
}

// The peer starts as after a crash, and remembers the damage until it has fetched.
func TestDamagedMemoIsDropped(t *testing.T) {
	dir := copyOf(t, "version-5/clean.db")
	replaceBytes(t, dir, "one", "ane")
	rest := []algo.LockMemo{memo("y", 2, "two"), memo("z", 3, "")}
	if c, err := state.Inspect(dir); err != nil || !c.Blank || c.Damage != `"x"` || !reflect.DeepEqual(c.Memos, rest) {
		t.Errorf("it has %+v, %v", c, err)
	}
	for range 2 {
		s := open(t, dir, "a")
		if list, blank := s.Memos(); !blank || !s.Crashed() || s.Damage() != `"x"` || !reflect.DeepEqual(list, rest) {
			t.Errorf("blank %t, crashed %t, damage %s, memos %v", blank, s.Crashed(), s.Damage(), list)
		}
		shut(t, s)
	}
	store(t, dir, memo("x", 1, "one"), algo.LockMemo{})
	wantMemos(t, dir, false, memo("x", 1, "one"), rest[0], rest[1])
}

// A directory without checksums shows only the damage that no release could have written.
func TestImpossibleMemos(t *testing.T) {
	for _, m := range []struct{ lock, value string }{
		{"x", "short"},
		{"x", strings.Repeat("\xff", 9)},
		{"x", strings.Repeat("\x00", 9+algo.MaxMemo)},
		{"\n", strings.Repeat("\x00", 9)},
	} {
		dir := copyOf(t, "first-release/clean.db")
		edit(t, dir, func(b *bbolt.Bucket) error {
			memos, err := b.Tx().CreateBucket([]byte("memos"))
			if err != nil {
				return err
			}
			return memos.Put([]byte(m.lock), []byte(m.value))
		})
		wantMemos(t, dir, true)
	}
}

func TestOtherDamageIsRefused(t *testing.T) {
	floor := "floor\x00\x00\x00\x00\x00\x00\x00"
	for _, c := range []struct{ old, new, want string }{
		{floor + "\x64", floor + "\x24", `"floor" is damaged`},
		{"incarnation\x00", "incarnation\x01", `"incarnation" is damaged`},
		{`stop{`, `stoq{`, "is damaged"},
		{"conch", "conck", "missing or damaged"},
	} {
		dir := copyOf(t, "version-5/clean.db")
		replaceBytes(t, dir, c.old, c.new)
		wantRefused(t, dir, c.want)
		if _, err := state.Inspect(dir); err == nil {
			t.Errorf("%q is inspected", c.new)
		}
	}
}

func TestEmptyFileIsRefused(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, state.File), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	wantRefused(t, dir, "it is empty")
}

// bbolt alone would go back to the transaction before.
func TestDamagedHeaderIsRefused(t *testing.T) {
	dir := copyOf(t, "version-5/clean.db")
	path := filepath.Join(dir, state.File)
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, at := range []int{64, 4096 + 64} {
		data := slices.Clone(whole)
		data[at] ^= 1
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
		wantRefused(t, dir, "header")
	}
}

// Whichever byte changes, the peer refuses the file, or has the right values, or knows that it
// lacks memos.
func TestEveryFlippedBit(t *testing.T) {
	longtest.Skip(t)
	dir := copyOf(t, "version-5/clean.db")
	store(t, dir, memo("long", 7, strings.Repeat("\x00", 5000))) // The memos get pages of their own.
	want, err1 := state.Inspect(dir)
	whole, err2 := os.ReadFile(filepath.Join(dir, state.File))
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	outcomes := make(map[string]int)
	for at := range whole {
		if at%4096 >= 512 || !slices.ContainsFunc(whole[at&^31:][:32], func(b byte) bool { return b != 0 }) {
			continue
		}
		for bit := at % longtest.Pick(8, 8, 1); bit < 8; bit += longtest.Pick(8, 8, 1) {
			data := slices.Clone(whole)
			data[at] ^= 1 << bit
			outcome, err := openDamaged(t.TempDir(), data, want)
			if outcomes[outcome]++; err != nil {
				t.Errorf("bit %d of byte %d: %v", bit, at, err)
			}
		}
	}
	if t.Log(outcomes); len(outcomes) != 3 {
		t.Error("an outcome has not occurred")
	}
}

// openDamaged starts a peer with a damaged copy of a file, whose contents are known.
func openDamaged(dir string, data []byte, want state.Contents) (outcome string, err error) {
	if err := os.WriteFile(filepath.Join(dir, state.File), data, 0o600); err != nil {
		return "", err
	}
	s, err := state.Open(dir, "a", state.Moment{Wall: now})
	if err != nil {
		if strings.Contains(err.Error(), "remove it") {
			err = nil
		}
		return "refused", err
	}
	defer s.Close()
	list, blank := s.Memos()
	wrong := slices.ContainsFunc(list, func(m algo.LockMemo) bool { return !slices.Contains(want.Memos, m) })
	if wrong || s.Floor() != want.Floor || s.Incarnation() != 3 || !blank && (len(list) != len(want.Memos) || s.Crashed()) {
		return "", fmt.Errorf("incarnation %d, floor %d, blank %t, memos %.20v", s.Incarnation(), s.Floor(), blank, list)
	}
	if blank {
		return "blank", nil
	}
	return "intact", nil
}

// The check of the structure accepts a file with branch pages, long values and many free pages.
func TestLargeFileIsIntact(t *testing.T) {
	dir := copyOf(t, "version-5/clean.db")
	var list []algo.LockMemo
	for i := range 2000 {
		list = append(list, memo(fmt.Sprintf("lock %04d", i), 1, strings.Repeat("m", i%100*i%7*1000)))
	}
	store(t, dir, algo.LockMemo{Memo: algo.Memo{Erase: true}}, algo.LockMemo{})
	store(t, dir, list...)
	wantMemos(t, dir, false, list...)
	store(t, dir, algo.LockMemo{Memo: algo.Memo{Erase: true}})
	wantMemos(t, dir, true)
}
