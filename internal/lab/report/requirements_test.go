package report

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/lab/history"
	"github.com/conchlock/conch/internal/testkit/tracetest"
	"github.com/conchlock/conch/internal/trace"
)

// copyOf returns a copy of a stored run, which a test may change.
func copyOf(t *testing.T, run string) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(shipped+run)); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestRequirementsWithoutEvidence(t *testing.T) {
	t.Parallel()
	withoutEntry := tracetest.Play(tracetest.Config{Seed: 1, Peers: 3, Entries: 1})
	for peer, events := range withoutEntry {
		withoutEntry[peer] = events[:slices.IndexFunc(events, func(e trace.Event) bool { return e.Lock != "" })]
	}
	idle, complete := write(t, withoutEntry), shipped+"ricart-agrawala/file"

	for _, tt := range []struct {
		dirs []string
		open string
	}{
		{[]string{complete}, ""},
		{[]string{idle, complete}, ""},
		{[]string{recorded(t, "ricart-agrawala")}, "Technical 4"},
		{[]string{idle}, "R1, R2, R3, Technical 4, Technical 6"},
		{[]string{write(t, tracetest.Play(tracetest.Config{Seed: 1, Peers: 2, Entries: 1}))}, "Technical 4, Technical 5"},
	} {
		var open []string
		o := handInOptions()
		o.Warn = func(warning string) {
			name, _, _ := strings.Cut(warning, " has no evidence: ")
			open = append(open, name)
		}
		said := text(compose(t, o, tt.dirs...).Blocks)

		if got := strings.Join(open, ", "); got != tt.open {
			t.Errorf("it warns of %q, want %q", got, tt.open)
		}
		if strings.Count(said, "| None: ") != len(open) || strings.Contains(said, "The logs have no evidence for ") != (len(open) > 0) {
			t.Errorf("with warnings of %q, the report says:\n%s", open, said)
		}
	}

	if said := handIn(t, idle); strings.Contains(said, "was answered") || !strings.Contains(said, "nobody entered") {
		t.Errorf("of a run without an entry, the report says:\n%s", said)
	}
}

// Peer c asked when b had all its replies, so nobody compared the two requests.
func TestOldestGoesFirstOnlyIfCompared(t *testing.T) {
	t.Parallel()
	d := discuss(t, shipped+"ricart-agrawala/file")
	if strings.Contains(d.text, "The oldest goes first") || !strings.Contains(d.text, "First b entered, then c.") {
		t.Errorf("the section says:\n%s", d.text)
	}
}

func TestReportSaysWhereItComesFrom(t *testing.T) {
	t.Parallel()
	dir := copyOf(t, "three")
	setup := history.Setup{Incarnation: 1, Flags: []string{"--name a", "--peers-file list"}, PeersFile: "a lab1:7400\r\nb lab2:7400\r\n"}
	if err := setup.Write(dir, "a"); err != nil {
		t.Fatal(err)
	}

	d := compose(t, handInOptions(), dir, shipped+"five")
	if !slices.Contains(d.Subtitle, "Composed by conch report from the logs of 2 runs") {
		t.Errorf("below the title stands %q", d.Subtitle)
	}
	listed, err := os.ReadFile(shipped + "five/peers.txt")
	if err != nil {
		t.Fatal(err)
	}
	said := text(d.Blocks) + codeIn(d.Blocks)
	for _, want := range []string{
		"conch peer --name a --peers-file list\na lab1:7400\nb lab2:7400\n", "Run 1: a file.",
		"does not record the peers' flags", string(listed), "internal/peer/transport/streams.go: dialed.Send",
	} {
		if !strings.Contains(said, want) {
			t.Errorf("the report does not say %q", want)
		}
	}

	put(t, dir, "a.setup.json", []byte("{"))
	if _, err := Compose([]string{dir}, handInOptions()); err == nil || !strings.Contains(err.Error(), "a.setup.json") {
		t.Errorf("with a damaged setup: %v", err)
	}
}

// A start that records no flags, as that of a Go program, leaves the file of the start before.
func TestFlagsOfAnotherStart(t *testing.T) {
	t.Parallel()
	dir := copyOf(t, "five") // Peer d was started twice.
	for incarnation, shown := range map[algo.Incarnation]bool{1: false, 2: true, 3: false} {
		setup := history.Setup{Incarnation: incarnation, Flags: []string{"--peer f=lab1:7400"}}
		if err := setup.Write(dir, "d"); err != nil {
			t.Fatal(err)
		}

		d := compose(t, handInOptions(), dir)
		said := text(d.Blocks) + codeIn(d.Blocks)
		if strings.Contains(said, "lab1:7400") != shown || strings.Contains(said, "Run 1: flags.") != shown {
			t.Errorf("incarnation %d: the report should show the flags: %t", incarnation, shown)
		}
	}
}

func TestUnreadablePeersFileIsLeftOut(t *testing.T) {
	t.Parallel()
	dir := recorded(t, "ricart-agrawala")
	if err := os.Mkdir(filepath.Join(dir, "peers.txt"), 0o700); err != nil {
		t.Fatal(err)
	}

	if said := handIn(t, dir); strings.Contains(said, "It has this") {
		t.Errorf("the report shows a peers file:\n%s", said)
	}
}
