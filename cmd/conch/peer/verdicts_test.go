package peer

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/access/invite"
	"github.com/conchlock/conch/internal/peer/join"
	"github.com/conchlock/conch/internal/peer/state"
)

var rewrite = flag.Bool("rewrite", false, "record the verdicts in testdata again")

// TestVerdicts records what conch config check decides about every key, for every kind of peer: the
// exit code, and the keys that errors and warnings name. The wording is not recorded.
func TestVerdicts(t *testing.T) {
	golden, err := filepath.Abs("testdata/verdicts.txt")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	t.Setenv("CONCH_PLAIN_TEXT", "1") // A peer with gossip listens on all addresses.
	writeMember(t)
	kinds := map[string]map[string]string{
		"list":    {"name": `"a"`, "peer": `["a=127.0.0.1:7401"]`},
		"gossip":  {"name": `"a"`, "join": `["127.0.0.1:7946"]`, "voters": `["a"]`},
		"invited": {"dir": `"new"`, "invitation-file": `"invitation"`},
		"joined":  {"dir": `"member"`},
	}
	for kind, file := range kinds {
		if verdict := verdictOn(t, file); verdict != "exit 0" {
			t.Fatalf("the file of the kind %q is wrong by itself: %s", kind, verdict)
		}
	}
	values := map[string][]string{
		"string": {`"x"`, `"X y"`, `"127.0.0.1:7"`}, "duration": {`"1s"`, `"5s"`, `"-1s"`, `"25h"`}, "bool": {"true"},
		"stringArray": {`["x"]`, `["127.0.0.1:7"]`}, "stringSlice": {`["A!"]`, `["a"]`, `["5"]`},
		"int": {"7", "-1"}, "int64": {"7", "-1"}, "uint64": {"7", "-1"},
	}
	var printed struct{ Keys []struct{ Name, Type string } }
	if _, text, _ := runConch(t, "config", "print", "--json"); json.Unmarshal([]byte(text), &printed) != nil {
		t.Fatalf("conch config print: %s", text)
	}
	var got strings.Builder
	for _, key := range printed.Keys {
		for _, kind := range slices.Sorted(maps.Keys(kinds)) {
			for _, value := range values[key.Type] {
				file := maps.Clone(kinds[kind])
				file[key.Name] = value
				fmt.Fprintf(&got, "%s: %s = %s: %s\n", kind, key.Name, value, verdictOn(t, file))
			}
		}
	}
	if *rewrite {
		writeFile(t, golden, got.String())
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if got.String() != string(want) {
		t.Errorf("the verdicts differ from %s: run this test with -rewrite, and read the difference", golden)
	}
}

// verdictOn checks a file with some keys, and returns the exit code and the places that are named.
func verdictOn(t *testing.T, keys map[string]string) string {
	var text strings.Builder
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		fmt.Fprintf(&text, "%s = %s\n", key, keys[key])
	}
	writeFile(t, "f.toml", text.String())
	code, _, stderr := runConch(t, "config", "check", "f.toml")
	var places []string
	for _, found := range regexp.MustCompile(`(warning: )?f\.toml: ([a-z-]+)`).FindAllStringSubmatch(stderr, -1) {
		if key := found[2]; keys[key] != "" || (key == "peer" && keys["peers"] != "") {
			places = append(places, ", "+found[1]+key)
		}
	}
	slices.Sort(places)
	return fmt.Sprintf("exit %d%s", code, strings.Join(slices.Compact(places), ""))
}

// writeMember puts the keys of a member into the directory "member", and a founding file into "invitation".
func writeMember(t *testing.T) {
	key := certs.NewKey()
	scalar, err := key.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	keys, err := json.Marshal(map[string]any{
		"format": 1, "state": join.Joined, "name": "a", "addr": "127.0.0.1:7400",
		"ca": algo.Key(certs.Fingerprint(key.Public())), "key": scalar, "authorities": [][]byte{scalar},
	})
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, filepath.Join("member", join.File), string(keys))
	writeFile(t, filepath.Join("member", state.File), "")
	founding, err := invite.NewCluster([]string{"127.0.0.1:7411"}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, "invitation", founding.Encode())
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}
