package secure

import (
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/discovery/serf"
	"github.com/conchlock/conch/internal/testkit/system"
)

// keysIn returns the keys of a file that peers can use.
func keysIn(t *testing.T, path string) (keys []string) {
	t.Helper()
	if _, err := (serf.Source{Keyring: path}).Peers(); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if key, _, _ := strings.Cut(line, "#"); strings.TrimSpace(key) != "" {
			keys = append(keys, strings.TrimSpace(key))
		}
	}
	return keys
}

// While the file is copied from peer to peer, some have it as it was before a step and some
// as it is after it. Each can read what the others send.
func TestRotation(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "gossip.keys")
	if code, _, text := conchtest.Run(t, Keyring(), "init", path); code != exit.OK {
		t.Fatal(text)
	}
	if info, err := os.Stat(path); err != nil || runtime.GOOS != "windows" && info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", info.Mode(), err)
	}
	first := keysIn(t, path)
	for range 2 { // whole rotations
		began, before := keysIn(t, path), keysIn(t, path)
		for _, step := range []string{"step 1 of 3", "step 2 of 3", "step 3 of 3"} {
			code, out, text := conchtest.Run(t, Keyring(), "rotate", path)
			if code != exit.OK || !strings.Contains(out, step) {
				t.Fatalf("%d, %s%s, want %s", code, out, text, step)
			}
			after := keysIn(t, path)
			if !slices.Contains(before, after[0]) || !slices.Contains(after, before[0]) {
				t.Errorf("%s: from %q to %q", step, before, after)
			}
			before = after
		}
		if len(before) != 1 || before[0] == began[0] {
			t.Errorf("from %q to %q", began, before)
		}
	}
	if code, _, text := conchtest.Run(t, Keyring(), "init", path); code == exit.OK || !strings.Contains(text, "exists, and is left as it is") {
		t.Errorf("%d, %s", code, text)
	}
	if slices.Equal(first, keysIn(t, path)) {
		t.Error("the key is the first one")
	}
}

// A file that somebody has written by hand keeps its comments, and its keys until the end.
func TestRotateByHand(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "gossip.keys")
	a, b := newKey(), newKey()
	if err := os.WriteFile(path, []byte("\ufeff# ours\r\n"+a+" # from Anna\r\n"+b), 0o600); err != nil {
		t.Fatal(err)
	}
	for n, want := range []int{3, 3, 1} {
		if code, _, text := conchtest.Run(t, Keyring(), "rotate", path); code != exit.OK {
			t.Fatal(text)
		}
		if keys := keysIn(t, path); len(keys) != want || n < 2 && (!slices.Contains(keys, a) || !slices.Contains(keys, b)) {
			t.Errorf("step %d: %q", n+1, keys)
		}
	}
	if text, err := os.ReadFile(path); err != nil || !strings.HasPrefix(string(text), "# ours") {
		t.Errorf("%q, %v", text, err)
	}
}

// What is no keyring stays as it is, and so does one that has no room for another key.
func TestRotateWrong(t *testing.T) {
	t.Parallel()
	full := ""
	for range 16 {
		full += newKey() + "\n"
	}
	for text, want := range map[string]string{"": "no keys", "hello\n": "this is not base64", full: "there are more than 16 keys"} {
		path := filepath.Join(t.TempDir(), "gossip.keys")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if code, _, said := conchtest.Run(t, Keyring(), "rotate", path); code == exit.OK || !strings.Contains(said, want) {
			t.Errorf("%d, %s, want %s", code, said, want)
		}
		if left, err := os.ReadFile(path); err != nil || string(left) != text {
			t.Errorf("it was changed to %q, %v", left, err)
		}
	}
	if code, _, said := conchtest.Run(t, Keyring(), "rotate", filepath.Join(t.TempDir(), "none")); code == exit.OK || !strings.Contains(said, system.NoFile()) {
		t.Errorf("%d, %s", code, said)
	}
}
