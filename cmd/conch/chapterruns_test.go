package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/conchlock/conch/algo/roster"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/lab/history"
	"github.com/conchlock/conch/internal/trace"
)

// chapterRuns has a folder with the traces of a real run for each algorithm, and
// the picture of it.
const chapterRuns = chapters + "/runs"

// readChapter returns the text of an algorithm's chapter. That of relay is a part of the design.
func readChapter(t *testing.T, name string) (path, text string) {
	t.Helper()
	path = filepath.Join(chapters, name+".md")
	if name == "relay" {
		path = "../../docs/internals/relay.md"
	}
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return path, string(b)
}

// keep compares what a file should be with what it is, or writes it.
func keep(t *testing.T, path, got string) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err == nil && string(text) == got {
		return
	}
	if !*rewrite {
		is, want := firstDifference(string(text), got)
		t.Errorf("%s is not what its commands print; go test ./cmd/conch -run Chapters -rewrite writes it anew. It has\n%s\nand they print\n%s", path, is, want)
		return
	}
	if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
		t.Fatal(err)
	}
}

// firstDifference returns a few lines of both texts, from the first that differs.
func firstDifference(a, b string) (string, string) {
	linesA, linesB := strings.Split(a, "\n"), strings.Split(b, "\n")
	same := 0
	for same < min(len(linesA), len(linesB)) && linesA[same] == linesB[same] {
		same++
	}
	few := func(lines []string) string {
		return strings.Join(lines[same:min(len(lines), same+5)], "\n")
	}
	return few(linesA), few(linesB)
}

// The pictures are drawn from the traces beside them. Those are of runs that
// were sound, and nothing else lies about.
func TestChaptersRuns(t *testing.T) {
	t.Parallel()
	first, made := readChapter(t, firstChapter)
	var want []string
	for _, name := range roster.Names() {
		want = append(want, name, name+".svg")
		dir := filepath.Join(chapterRuns, name)
		code, out, stderr := runConch(t, "check", dir)
		if code != exit.OK {
			t.Fatalf("%s: exit %d, %s%s", dir, code, out, stderr)
		}
		svg := filepath.Join(t.TempDir(), "run.svg")
		if code, _, stderr := runConch(t, "diagram", dir, "-o", svg); code != exit.OK || strings.Contains(stderr, "gaps") {
			t.Fatalf("%s: exit %d, %s", dir, code, stderr)
		}
		got, err := os.ReadFile(svg)
		if err != nil {
			t.Fatal(err)
		}
		keep(t, filepath.Join(chapterRuns, name+".svg"), string(got))
		path, text := readChapter(t, name)
		if !regexp.MustCompile(`\n!\[[^\]]{80,}\]\((\.\./algorithms/)?runs/` + name + `\.svg\)\n`).MatchString(text) {
			t.Errorf("%s does not show runs/%s.svg with a text for who cannot see it", path, name)
		}
		peers, err := filepath.Glob(filepath.Join(dir, "*"+trace.Suffix))
		if err != nil {
			t.Fatal(err)
		}
		if line := fmt.Sprintf("| [%s](runs/%[1]s) | `go run ./cmd/conch demo --algorithm %[1]s --peers %d --entries 1 ", name, len(peers)); !strings.Contains(made, line) {
			t.Errorf("%s has no line %s", first, line)
		}
	}
	files, err := os.ReadDir(chapterRuns)
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(want)
	if !slices.EqualFunc(files, want, func(f os.DirEntry, name string) bool { return f.Name() == name }) {
		t.Errorf("%s has %v, want %v", chapterRuns, files, want)
	}
}

// storyBlock is the story of an entry in a chapter, and the command that tells it.
var storyBlock = regexp.MustCompile(`(?s)<!-- story: conch ([^\n]*) -->\n(.*?)<!-- end of story -->\n`)

// Stories in chapters are what their commands print.
func TestChaptersStories(t *testing.T) {
	t.Parallel()
	for _, name := range roster.Names() {
		path, text := readChapter(t, name)
		stories := 0
		got := storyBlock.ReplaceAllStringFunc(text, func(block string) string {
			stories++
			command := storyBlock.FindStringSubmatch(block)[1]
			args := strings.Fields(command)
			if len(args) != 4 || args[0] != "explain" || args[1] != "docs/algorithms/runs/"+name || args[2] != "--entry" {
				t.Errorf("%s: the command of a story is %q", path, command)
				return block
			}
			args[1] = filepath.Join(chapterRuns, name)
			code, out, stderr := runConch(t, args...)
			if code != exit.OK || stderr != "" {
				t.Fatalf("%s: %s: exit %d, %s", path, command, code, stderr)
			}
			return "<!-- story: conch " + command + " -->\n```\n" + out + "```\n<!-- end of story -->\n"
		})
		if stories == 0 || stories != strings.Count(text, "<!-- story:") {
			t.Errorf("%s: %d stories have a command and an end", path, stories)
		}
		keep(t, path, got)
	}
}

// cited is a message, or the fencing token of an entry, that a sentence speaks of: the
// kind and the number as they stand in the picture, and from whom to whom.
var cited = regexp.MustCompile("`([a-z]+|fencing token) ([0-9]+)`(?: from ([a-z]) to ([a-z](?:, [a-z]\\b)*(?: and [a-z]\\b)?))?")

// What the sentences of a chapter say of its run is in the traces: every message
// and every token.
func TestChaptersSentences(t *testing.T) {
	t.Parallel()
	for _, name := range roster.Names() {
		path, text := readChapter(t, name)
		_, section, _ := strings.Cut(text, "\n## A run\n")
		section, _, _ = strings.Cut(section, "\n## ")
		section = strings.Join(strings.Fields(storyBlock.ReplaceAllString(section, "")), " ")
		facts := chapterFacts(t, name)
		found := cited.FindAllStringSubmatch(section, -1)
		if len(found) < 5 {
			t.Errorf("%s: the walk through the run cites %d messages and tokens", path, len(found))
		}
		for _, c := range found {
			if c[3] == "" {
				if c[1] != "fencing token" || !facts["enter "+c[2]] {
					t.Errorf("%s: %s: nobody entered with that fencing token; of a message, say from whom to whom", path, c[0])
				}
				continue
			}
			for _, to := range regexp.MustCompile(`, | and `).Split(c[4], -1) {
				if sent := fmt.Sprintf("%s %s from %s to %s", c[1], c[2], c[3], to); !facts[sent] {
					t.Errorf("%s: there was no %s", path, sent)
				}
			}
		}
		numbers := regexp.MustCompile(`[0-9]+ messages`).FindAllString(section, -1)
		if len(numbers) < 2 || slices.ContainsFunc(numbers, func(n string) bool { return !facts[n] }) {
			t.Errorf("%s: the picture's text and the walk say how many messages there were: %q", path, numbers)
		}
	}
}

// chapterFacts lists what happened in a chapter's run: messages, entries, and how
// many messages there were.
func chapterFacts(t *testing.T, name string) map[string]bool {
	t.Helper()
	readers, problems, err := history.Dir(filepath.Join(chapterRuns, name), true)
	if err != nil || len(problems) > 0 {
		t.Fatal(err, problems)
	}
	facts, messages := map[string]bool{}, 0
	for _, r := range readers {
		for l := (history.Line{}); ; {
			if err := r.Next(&l); err == io.EOF {
				break
			} else if err != nil {
				t.Fatal(err)
			}
			switch {
			case l.Kind == trace.Enter:
				facts["enter "+strconv.FormatUint(uint64(l.Token), 10)] = true
			case l.Kind == trace.Send && !l.Message.Upkeep:
				messages++
				facts[fmt.Sprintf("%s %d from %s to %s", l.Message.Kind, l.Clock, l.Peer, l.Message.To)] = true
			}
		}
		r.Close()
	}
	facts[fmt.Sprintf("%d messages", messages)] = true
	return facts
}

// chapterHeadings are in every chapter, in this order; others may stand between
// them.
var chapterHeadings = []string{"Rules", "A run", "Cost", "When a peer dies", "Where it shines", "Source"}

// Chapters have one shape. That of the default algorithm begins as if it had its
// rules already told: they are long, and a section of the specification, which
// stands before the source.
func TestChaptersShape(t *testing.T) {
	t.Parallel()
	heading := regexp.MustCompile(`(?m)^## (?:([0-9])\. )?(.*)$`)
	for _, name := range roster.Names() {
		path, text := readChapter(t, name)
		if title := "# " + name + ": "; !strings.HasPrefix(text, title) {
			t.Errorf("%s does not begin with %q", path, title)
		}
		want := chapterHeadings
		if name == roster.Default {
			want = append(slices.Clone(want[1:5]), "Rules", "Source")
		}
		var got []string
		numbered := 0
		for _, h := range heading.FindAllStringSubmatch(text, -1) {
			if h[1] != "" {
				if numbered++; h[1] != strconv.Itoa(numbered) {
					t.Errorf("%s: section %s comes after %d", path, h[1], numbered-1)
				}
			}
			if slices.Contains(want, h[2]) {
				got = append(got, h[2])
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s has the sections %q, want %q", path, got, want)
		}
	}
}
