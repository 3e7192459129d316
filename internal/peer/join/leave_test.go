package join_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/peer/join"
	"github.com/conchlock/conch/internal/sys/statedir"
)

// The last voter crashes after it has accepted the change, and before it has stored the outcome. It can
// learn the outcome only from the leaver, which therefore runs on, and even starts again.
func TestLeaverWaitsForTheVoters(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.start(w.found("a"), "b")
		w.awaitVoters("b", "[a]")
		must(w.peers["a"].ChangeVoters(t.Context(), conch.Change{Add: "b"}, by(), nil))
		w.awaitVoters("b", "[a b]")
		w.Delay(100*time.Millisecond, 100*time.Millisecond)
		left := make(chan error)
		go func() {
			_, err := w.peers["b"].Leave(t.Context(), by())
			left <- err
		}()
		await(t, "the change", func() bool { return len(w.config("b").Members) == 1 })
		if len(w.config("a").Members) == 1 {
			t.Fatal("a knows the outcome already")
		}
		w.Crash(w.peers["a"])
		w.stop("a")
		if err := <-left; !errors.Is(err, conch.ErrUndecided) || w.peers["b"].Err() != nil {
			t.Fatalf("Leave has returned %v, and the peer has ended with %v", err, w.peers["b"].Err())
		}
		w.stop("b")
		w.start("", "b")
		w.start("", "a")
		lock(t, w.peers["a"])
		wantRemoved(t, w.peers["b"])
	})
}

// withField returns the keys of a directory with another value, as an earlier release would write them.
func withField(dir, field string, value any) []byte {
	var fields map[string]any
	must(0, json.Unmarshal(keysIn(dir), &fields))
	fields[field] = value
	delete(fields, "checksum")
	return must(json.Marshal(fields))
}

func TestDamageChangesNothing(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		dir, other := t.TempDir(), t.TempDir()
		must(w.Init(t.Context(), conch.Config{Name: "a", Dir: dir}))
		must(w.Init(t.Context(), conch.Config{Name: "z", Dir: other}))
		intact, path := keysIn(dir), filepath.Join(dir, join.File)
		for what, keys := range map[string][]byte{
			"another key":       withField(dir, "key", must(certs.NewKey().Bytes())),
			"another name":      withField(dir, "name", "b"),
			"another cluster's": keysIn(other),
			"an edited address": bytes.Replace(intact, []byte(":7400"), []byte(":7401"), 1),
			"empty":             {},
		} {
			must(0, os.WriteFile(path, keys, 0o600))
			before := filesIn(dir)
			_, err := w.try(conch.Config{Name: "a", Dir: dir})
			wantRefusal(t, err, "Dir", path+" is damaged")
			if d, _, err := join.Examine(dir); err != nil || d.State != statedir.Damaged || !maps.Equal(filesIn(dir), before) {
				t.Errorf("%s: the directory has changed, or is %+v, %v", what, d, err)
			}
		}
		must(0, os.WriteFile(path, intact, 0o600))
		w.wantMember("a", dir)
	})
}

func TestAbandonStopsThePeer(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		dir := t.TempDir()
		must(w.Init(t.Context(), conch.Config{Name: "a", Dir: dir}))
		w.wantMember("a", dir)
		must(0, join.Abandon(dir, "a"))
		if wantRemoved(t, w.peers["a"]); bytes.Contains(keysIn(dir), []byte(`"authorities"`)) {
			t.Error("the key of the CA is still there")
		}
	})
}

func TestLeftoversWithKeysAreDeleted(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		dir := t.TempDir()
		for _, step := range []func(){
			func() { must(w.Init(t.Context(), conch.Config{Name: "a", Dir: dir})) },
			func() { w.wantMember("a", dir) },
		} {
			for _, name := range []string{".conch-123", "member.json.removed", "state.db.removed", "state.db.1"} {
				must(0, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
			}
			step()
			files := filesIn(dir)
			maps.DeleteFunc(files, func(name, _ string) bool { return name == "audit.log" || strings.HasPrefix(name, "holds.log") })
			if names := slices.Sorted(maps.Keys(files)); !slices.Equal(names, []string{join.File, "state.db", "state.db.1"}) {
				t.Errorf("the directory has %v", names)
			}
		}
	})
}
