package algotest_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/conchlock/conch/internal/testkit/overlay"
)

// recordings is where the page has them.
const recordings = "../../internal/server/page/site/rules"

// listed is what the page knows of a rule before it has the recording.
type listed struct {
	ID        string `json:"id"`
	Algorithm string `json:"algorithm"`
	Title     string `json:"title"`
	Text      string `json:"text"`
}

// TestRecordings checks that the page has a recording of every rule, and that it ends as it
// should. To record them anew:
//
//	go test ./algo/algotest -run Recordings -rewrite
func TestRecordings(t *testing.T) {
	rewrite := flag.Lookup("rewrite").Value.String() == "true" // Package datadriven defines the flag.
	if err := overlay.Check(mistake{also: unchecked}.edits()[1:]); err != nil {
		t.Errorf("no run could be recorded: %v", err)
	}
	for _, r := range rules {
		if err := overlay.Check(mistake{also: r.words}.edits()[1:]); err != nil {
			t.Errorf("%s could not be recorded: %v", r.id, err)
		}
	}
	if rewrite {
		recordAll(t)
	}
	var list []listed
	for _, r := range rules {
		algorithm, _, _ := strings.Cut(r.run, "/")
		list = append(list, listed{r.id, algorithm, r.title, r.text})
		t.Run(r.id, r.check)
	}
	index, err := json.MarshalIndent(list, "", "\t")
	if err != nil {
		t.Fatal(err)
	}
	index = append(index, '\n')
	file := filepath.Join(recordings, "index.json")
	if rewrite {
		if err := os.WriteFile(file, index, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(file); err != nil || string(got) != string(index) {
		t.Errorf("%s does not list these rules (%v); record them with -rewrite", file, err)
	}
	files, err := filepath.Glob(filepath.Join(recordings, "*.json"))
	if err != nil || len(files) != len(rules)+1 {
		t.Errorf("%s has %d files for %d rules: %v", recordings, len(files), len(rules), err)
	}
}

func (r rule) file() string { return filepath.Join(recordings, r.id+".json") }

// recordAll replaces the recordings when all are made. The code that makes them embeds the page, so
// its files must not change meanwhile.
func recordAll(t *testing.T) {
	dir := t.TempDir()
	made := t.Run("record", func(t *testing.T) {
		for _, r := range rules {
			t.Run(r.id, func(t *testing.T) {
				t.Parallel()
				r.record(t, filepath.Join(dir, r.id))
			})
		}
	})
	if !made {
		t.FailNow()
	}
	for _, r := range rules {
		text, err := os.ReadFile(filepath.Join(dir, r.id))
		if err == nil {
			err = os.WriteFile(r.file(), text, 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// record makes the mistake, and writes the shortest run that shows it to a file.
func (r rule) record(t *testing.T, file string) {
	i := slices.IndexFunc(everyMistake(), func(m mistake) bool { return m.what == r.what })
	if i < 0 {
		t.Fatalf("there is no mistake %q", r.what)
	}
	m := everyMistake()[i]
	m.also = slices.Concat(m.also, unchecked, r.words)

	// Links name the steps of a recording, so one that exists keeps them.
	recorded := struct{ Word string }{r.run}
	if text, err := os.ReadFile(r.file()); err == nil {
		if err := json.Unmarshal(text, &recorded); err != nil {
			t.Fatal(err)
		}
	}

	out, err := overlay.Test(m.edits(), "-v", "-run", "^TestFind$", "../../internal/lab/play",
		"-args", recorded.Word, r.want, fmt.Sprint(r.faults), file)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Logf("%s", out)
}

// check checks that the recording is of this rule, and that only its end is unsound.
func (r rule) check(t *testing.T) {
	text, err := os.ReadFile(r.file())
	if err != nil {
		t.Fatalf("%v; record it with -rewrite", err)
	}
	var run struct {
		Word   string
		Frames []struct{ Verdict struct{ OK bool } }
	}
	if err := json.Unmarshal(text, &run); err != nil {
		t.Fatal(err)
	}
	if !strings.HasPrefix(run.Word, r.run+"/") {
		t.Errorf("%s is a run of %s, not of %s", r.file(), run.Word, r.run)
	}
	for k, f := range run.Frames {
		if last := k == len(run.Frames)-1; f.Verdict.OK == last {
			t.Errorf("frame %d of %d: sound is %v", k, len(run.Frames), f.Verdict.OK)
		}
	}
}
