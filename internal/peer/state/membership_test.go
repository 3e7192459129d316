package state_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
	"github.com/conchlock/conch/internal/peer/state"
)

// undecided is the record in testdata/version-4/managed.db.
func undecided() membership.Record {
	c := algo.Configuration{
		Version: 3, TTL: 20e9, Before: 5e9, Floor: 700, Cluster: 1<<64 - 1, Recovered: true,
		Members: []algo.Member{{Name: "a", Addr: "a.example:7400", Votes: true, ID: 42}, {Name: "b", Votes: true}, {Name: "c", Addr: "[::1]:7400"}},
	}
	next := c
	next.Version, next.Before, next.Floor, next.Members = 4, c.TTL, 900, c.Members[:2]
	return membership.Record{
		ID: 42, Configuration: c, Value: &next,
		Promised: algo.Stamp{Time: 6, Peer: "b", Incarnation: 2}, Accepted: algo.Stamp{Time: 5, Peer: "c", Incarnation: 9},
	}
}

func managedDir(t *testing.T) (dir string) {
	t.Helper()
	dir = t.TempDir()
	s := open(t, dir, "a")
	if err := errors.Join(s.Bind(21e9), s.KeepMembership(membership.Record{ID: 42}), s.KeepMembership(undecided())); err != nil {
		t.Fatal(err)
	}
	crash(t, s)
	return dir
}

func copyOf(t *testing.T, fixture string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	text, err := os.ReadFile(filepath.Join("testdata", fixture))
	if err := errors.Join(err, os.WriteFile(filepath.Join(dir, state.File), text, 0o600)); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestRecordIsKept(t *testing.T) {
	for _, dir := range []string{managedDir(t), copyOf(t, "version-4/managed.db")} {
		s := open(t, dir, "a")
		if r, managed := s.Membership(); !managed || !reflect.DeepEqual(r, undecided()) || s.Bound() != 21e9 {
			t.Errorf("managed %t, bound %d, record %+v", managed, s.Bound(), r)
		}
		shut(t, s)
		if _, err := state.Open(dir, "b", state.Moment{Wall: now}); err == nil || !strings.Contains(err.Error(), `peer "a", not of "b"`) {
			t.Errorf("another peer opens it: %v", err)
		}
	}
}

func TestFormerMembersAreKept(t *testing.T) {
	dir, names := copyOf(t, "version-4/managed.db"), []algo.PeerName{"x", "node-7.eu"}
	for _, want := range [][]algo.PeerName{nil, names} {
		s := open(t, dir, "a")
		if got, err := s.Former(), s.KeepFormer(names); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %v and %v, want %v", got, err, want)
		}
		crash(t, s)
	}
}

// Earlier versions demand their own name, so that is how they are kept out of managed directories only.
func TestEarlierVersionsAndManagedDirectories(t *testing.T) {
	for _, fixture := range []string{"first-release/clean.db", "first-release/killed.db", "version-3/outlived.db"} {
		dir := copyOf(t, fixture)
		for _, manages := range []bool{false, true} {
			s := open(t, dir, "a")
			if _, managed := s.Membership(); managed {
				t.Errorf("%s is managed", fixture)
			}
			if manages {
				if err := s.KeepMembership(membership.Record{}); err != nil {
					t.Fatal(err)
				}
			}
			shut(t, s)
			edit(t, dir, func(b *bbolt.Bucket) error {
				if name := string(b.Get([]byte("name"))); (name == "a") == manages {
					t.Errorf("%s, managed %t: the name is %q", fixture, manages, name)
				}
				return nil
			})
		}
	}
}

func TestDamagedRecord(t *testing.T) {
	for _, text := range []string{"", "[]", `{"configuration":{"version":1}}`, `{"value":{}}`} {
		dir := managedDir(t)
		edit(t, dir, func(b *bbolt.Bucket) error { return b.Put([]byte("membership"), []byte(text)) })
		if _, err := state.Open(dir, "a", state.Moment{Wall: now}); err == nil || !strings.Contains(err.Error(), "conch voters replace") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestFound(t *testing.T) {
	started := t.TempDir() // with the setting, before anybody has thought of Found
	s := open(t, started, "a")
	if err := s.KeepMembership(membership.Record{ID: state.NewID()}); err != nil {
		t.Fatal(err)
	}
	shut(t, s)
	for _, dir := range []string{filepath.Join(t.TempDir(), "new"), started} {
		if err := state.Found(dir, "a", now); err != nil {
			t.Fatal(err)
		}
		c, err := state.Inspect(dir)
		if err != nil || !c.Managed || c.Blank || c.Record.ID != algo.Founder || c.Floor != algo.Token(now.UnixMicro()) {
			t.Errorf("%+v, %v", c, err)
		}
		if err := state.Found(dir, "a", now); !errors.Is(err, state.ErrFounded) {
			t.Errorf("a second time: %v", err)
		}
	}
	for dir, want := range map[string]string{managedDir(t): "in version 3", copyOf(t, "first-release/clean.db"): "without the setting"} {
		if err := state.Found(dir, "a", now); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// A new voter has lent nothing, and knows of earlier tokens only by its configuration.
func TestFloorOfConfigurationCounts(t *testing.T) {
	dir, r := t.TempDir(), undecided()
	r.Configuration.Floor, r.Value = 1<<52, nil
	s := open(t, dir, "a")
	if err := errors.Join(s.KeepMembership(r), s.Close()); err != nil {
		t.Fatal(err)
	}
	if c, err := state.Inspect(dir); err != nil || c.Floor != r.Configuration.Floor {
		t.Errorf("the floor is %d: %v", c.Floor, err)
	}
}

func TestRecover(t *testing.T) {
	dir := managedDir(t)
	store(t, dir, memo("x", 5, "own"), memo("y", 5, "old"))
	r := state.Recovery{
		Configuration: algo.Configuration{TTL: 5e9, Members: []algo.Member{{Name: "a", Votes: true}, {Name: "b", Votes: true}}},
		Memos:         []algo.LockMemo{memo("x", 4, "old"), memo("y", 6, "new"), memo("z", 1, "only")},
		Floor:         1 << 52, Bound: 30e9,
	}
	if err := state.Recover(dir, r); err == nil {
		t.Error("two voters are recovered")
	}
	if err := state.Recover(t.TempDir(), r); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("an empty directory: %v", err)
	}
	r.Configuration.Members[1].Votes = false
	if err := state.Recover(dir, r); err != nil {
		t.Fatal(err)
	}
	wantMemos(t, dir, false, memo("x", 5, "own"), memo("y", 6, "new"), memo("z", 1, "only"))
	s := open(t, dir, "a")
	defer shut(t, s)
	record, _ := s.Membership()
	c := record.Configuration
	if !c.HasVote("a", record.ID) || !c.Recovered || c.Cluster == undecided().Configuration.Cluster || record.Value != nil {
		t.Errorf("the record is %+v", record)
	}
	if !reflect.DeepEqual(s.Former(), []algo.PeerName{"c"}) {
		t.Errorf("the former members are %v", s.Former())
	}
	if !s.Crashed() || s.Floor() != r.Floor || c.Floor != r.Floor || s.Bound() != r.Bound {
		t.Errorf("crashed %t, floors %d and %d, bound %d", s.Crashed(), s.Floor(), c.Floor, s.Bound())
	}
}
