package study

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/tracetest"
)

// With --json, the commands that write files list them, and the warnings of stderr.
func TestWrittenJSON(t *testing.T) {
	t.Parallel()
	run := tracetest.Play(tracetest.Config{Seed: 2, Peers: 3, Entries: 2})
	sound := writeRun(t, run)
	delete(run, "c")
	for dir, warns := range map[string]bool{sound: false, writeRun(t, run): true} {
		for command, name := range map[string]string{"report": "x.html", "diagram": "x.svg", "trace shiviz": "x.log", "trace perfetto": "x.json"} {
			path := filepath.Join(t.TempDir(), name)
			code, out, stderr := runConch(t, append(strings.Fields(command), dir, "-o", path, "--json")...)
			var got written
			if err := json.Unmarshal([]byte(out), &got); err != nil || code != exit.OK {
				t.Fatalf("%s: exit %d, %v: %s%s", command, code, err, out, stderr)
			}
			if _, err := os.Stat(path); err != nil || !slices.Equal(got.Files, []string{path}) {
				t.Errorf("%s lists %q: %v", command, got.Files, err)
			}
			if got.Warnings == nil || len(got.Warnings) > 0 != warns || warns && !strings.Contains(stderr, got.Warnings[0]) {
				t.Errorf("%s prints %s and %s", command, out, stderr)
			}
		}
	}
	if code, out, stderr := runConch(t, "trace", "shiviz", sound, "--json"); code != exit.Misused || out != "" {
		t.Errorf("without -o: exit %d, %s%s", code, out, stderr)
	}
}

func TestJSONIsNotMixedWithAFile(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "out")
	stdout, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	if checkBeside(stdout, "", path) == nil || checkBeside(stdout, "", path+".svg") != nil {
		t.Error("only the standard output itself should be refused")
	}
	if err := stdout.Close(); err != nil {
		t.Fatal(err)
	}
}
