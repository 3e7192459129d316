package study

import (
	"bytes"
	"compress/zlib"
	"encoding/json"
	"flag"
	"fmt"
	"html"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/algo/roster"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/lab/check"
	"github.com/conchlock/conch/internal/lab/compare"
	"github.com/conchlock/conch/internal/testkit/system"
	"github.com/conchlock/conch/internal/testkit/tracetest"
)

var rewrite = flag.Bool("rewrite", false, "make the reports in docs/report anew")

// handIn has the report that is handed in, and the runs that it was made from.
const handIn = "../../../docs/report"

// handInRuns are the folders of those runs.
var handInRuns = []string{"three", "five", "serf"}

// handInFlags are the flags with which it was made.
var handInFlags = []string{"--assignment", "--repository=https://github.com/conchlock/conch"}

// makeReport makes a report of some runs in handIn, in a folder of its own, and returns that.
func makeReport(t *testing.T, runs []string, flags ...string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	args := append([]string{"report", "-o", filepath.Join(dir, "report.pdf"), "--html", filepath.Join(dir, "report.html")}, flags...)
	for _, run := range runs {
		args = append(args, filepath.Join(handIn, run))
	}
	if code, out, stderr := runConch(t, args...); code != exit.OK || out != "" || strings.Contains(stderr, "no evidence") {
		t.Fatalf("exit %d, %s%s", code, out, stderr)
	}
	return dir
}

// TestHandIn wants the finished reports to be those of the traces beside them.
func TestHandIn(t *testing.T) {
	t.Parallel()
	compareReport(t, handInRuns, "", "report.html", "report.pdf")
	compareReport(t, []string{"ricart-agrawala/file", "ricart-agrawala/flags", "ricart-agrawala/serf"}, "ricart-agrawala", "report.pdf")
}

// compareReport compares files in a folder of handIn with a new report of some runs. How well a PDF is
// compressed depends on the version of Go, so what is in it is compared.
func compareReport(t *testing.T, runs []string, folder string, names ...string) {
	t.Helper()
	dir := makeReport(t, runs, handInFlags...)
	for _, name := range names {
		got, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(handIn, folder, name)
		have, err := os.ReadFile(path)
		if err == nil && bytes.Equal(inflated(have), inflated(got)) {
			continue
		}
		if !*rewrite {
			t.Errorf("%s is not the report of the runs beside it; go test ./cmd/conch/study -run HandIn -rewrite makes it anew", path)
			continue
		}
		if err := os.WriteFile(path, got, 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

var streams = regexp.MustCompile(`(?s)/Length \d+.{0,80}?stream\r?\n(.*?)\nendstream`)

// inflated is a PDF without compression, and without what depends on that: the
// lengths of its parts, and where they begin.
func inflated(pdf []byte) []byte {
	plain := streams.ReplaceAllFunc(pdf, func(part []byte) []byte {
		content := streams.FindSubmatch(part)[1]
		z, err := zlib.NewReader(bytes.NewReader(content))
		if err != nil {
			return content
		}
		text, err := io.ReadAll(z)
		if err != nil {
			return content
		}
		return text
	})
	if at := bytes.LastIndex(plain, []byte("\nxref\n")); at >= 0 {
		plain = plain[:at]
	}
	return plain
}

// TestHandInBelongs changes a trace and wants another report.
func TestHandInBelongs(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "three")
	if err := os.CopyFS(dir, os.DirFS(filepath.Join(handIn, "three"))); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir, "b.ndjson")
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	changed := bytes.Replace(text, []byte(`"reason":"it wants`), []byte(`"reason":"she wants`), 1)
	if bytes.Equal(text, changed) {
		t.Fatal("nothing to change in the trace of b")
	}
	if err := os.WriteFile(path, changed, 0o600); err != nil {
		t.Fatal(err)
	}
	out := filepath.Join(t.TempDir(), "report")
	if code, _, stderr := runConch(t, "report", handInFlags[0], handInFlags[1], "-o", out+".pdf", "--html", out+".html", dir, filepath.Join(handIn, "five"), filepath.Join(handIn, "serf")); code != exit.OK {
		t.Fatal(stderr)
	}
	for _, kind := range []string{".pdf", ".html"} {
		was, err := os.ReadFile(filepath.Join(handIn, "report"+kind))
		if err != nil {
			t.Fatal(err)
		}
		is, err := os.ReadFile(out + kind)
		if err != nil {
			t.Fatal(err)
		}
		if bytes.Equal(inflated(was), inflated(is)) {
			t.Errorf("the report%s does not change with the trace", kind)
		}
	}
}

// TestHandInAgrees wants the checker, the comparison and the full report to have the
// same numbers for the same runs.
func TestHandInAgrees(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile(filepath.Join(makeReport(t, handInRuns), "report.html"))
	if err != nil {
		t.Fatal(err)
	}
	said := html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(string(page), "|"))
	said = regexp.MustCompile(`[\s|]+`).ReplaceAllString(said, "|")
	for _, run := range handInRuns {
		code, out, stderr := runConch(t, "check", "--json", filepath.Join(handIn, run))
		if code != exit.OK {
			t.Fatalf("%s: %s", run, stderr)
		}
		var verdict check.Report
		if err := json.Unmarshal([]byte(out), &verdict); err != nil {
			t.Fatal(err)
		}
		cost, _ := roster.CostOf(verdict.Runs[0])
		a := compare.Algorithm{Name: verdict.Runs[0], Light: compare.Formula(cost.Light), Heavy: compare.Formula(cost.Heavy)}
		row, err := compare.Measure(&verdict, a, len(verdict.Peers), compare.Medium, time.Millisecond)
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{
			fmt.Sprintf("messages for an entry, mean|%.2f|", row.Messages),
			fmt.Sprintf("messages for an entry, median|%d|", row.Median),
			fmt.Sprintf("messages for an entry, most|%d|", row.Max),
			fmt.Sprintf("upkeep for an entry, mean|%.2f|", row.Upkeep),
			fmt.Sprintf("from an exit to the next entry, median|%.2f ms|%d exits with somebody waiting; the mean is %.2f ms", row.HandoffP, row.Handoffs, row.Handoff),
			fmt.Sprintf("waiting, median|%.2f ms|", row.WaitP50),
			fmt.Sprintf("waiting, 99 in 100 at most|%.2f ms|", row.WaitP99),
			fmt.Sprintf("fairness by entries|%.2f|", row.Jain),
			fmt.Sprintf("%d messages for %d entries", verdict.Locks[0].Messages, row.Entries),
		} {
			if !strings.Contains(said, strings.ReplaceAll(want, " ", "|")) {
				t.Errorf("%s: the report does not say %q", run, want)
			}
		}
	}
}

func TestReportUsage(t *testing.T) {
	t.Parallel()
	run := writeRun(t, tracetest.Play(tracetest.Config{Seed: 2, Peers: 3, Entries: 2, Locks: 2}))
	pdf := filepath.Join(t.TempDir(), "report.pdf")
	for _, c := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{run}, exit.Misused, "-o: name the file to write"},
		{[]string{run, "-o", "x.docx"}, exit.Misused, "-o x.docx: a report is a PDF or an HTML page"},
		{[]string{"-o", pdf}, exit.Misused, "name the directory of a run"},
		{[]string{filepath.Join(run, "none"), "-o", filepath.Join(run, "none", "report.pdf")}, exit.Misused, "report.pdf cannot be written: " + system.NoDir()},
		{[]string{filepath.Join(run, "none"), "-o", pdf, "--html", run}, exit.Misused, "is a directory; name a file"},
		{[]string{run, "-o", pdf, "--html", filepath.Dir(pdf) + "/./report.pdf"}, exit.Misused, "is also the file of -o"},
		{[]string{run, "-o", filepath.Join(run, "a.ndjson")}, exit.Misused, "a.ndjson is the name of a trace"},
		{[]string{run, "-o", pdf, "--repository", "github"}, exit.Misused, `--repository "github": use a URL`},
		{[]string{run, "-o", pdf, "--lock", "x"}, exit.False, `the traces know of no lock "x"; there are "demo" and "other"`},
		{[]string{t.TempDir(), "-o", pdf}, exit.False, "no trace"},
		{[]string{run, "-o", pdf, "--lock", "other"}, exit.OK, "wrote " + pdf},
	} {
		code, _, stderr := runConch(t, append([]string{"report"}, c.args...)...)
		if code != c.code || !strings.Contains(stderr, c.want) {
			t.Errorf("%q: exit %d, %q", c.args, code, stderr)
		}
		if _, err := os.Stat(pdf); (err == nil) != (c.code == exit.OK) {
			t.Errorf("%q: %v", c.args, err)
		}
	}
	page := filepath.Join(t.TempDir(), "report.html")
	runConch(t, "report", run, "-o", page)
	if text, err := os.ReadFile(page); err != nil || !strings.HasPrefix(string(text), "<!DOCTYPE html>") {
		t.Errorf("a report that ends in .html begins with %.20q: %v", text, err)
	}
}

// Whoever makes a report is told what is not in it as it should be: letters that the fonts
// lack, and what the traces do not have.
func TestReportWarns(t *testing.T) {
	t.Parallel()
	sound := writeRun(t, tracetest.Play(tracetest.Config{Seed: 2, Peers: 2, Entries: 2}))
	gap := t.TempDir()
	if err := os.CopyFS(gap, os.DirFS(sound)); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(gap, "a.ndjson")
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	lines := bytes.SplitAfter(text, []byte("\n"))
	sent := slices.IndexFunc(lines, func(line []byte) bool { return bytes.Contains(line, []byte(`"send"`)) })
	if err := os.WriteFile(path, bytes.Join(slices.Delete(lines, sent, sent+1), nil), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		dir, author string
		want, not   string
	}{
		{sound, "Ju\u0308rgen Mu\u0308ller", "wrote ", "lack"},
		{sound, "\u674e\u660e", "the PDF fonts lack \u660e (U+660E) and \u674e (U+674E), so the PDF has their numbers instead, as in \\u660e;", "verdict"},
		{sound, "\U0001f41a", `as in \U0001f41a;`, "verdict"},
		{gap, "", gap + ": the verdict is unknown: the record: ", "lack"},
	} {
		code, _, stderr := runConch(t, "report", tt.dir, "--author", tt.author, "-o", filepath.Join(t.TempDir(), "report.pdf"))
		if code != exit.OK || !strings.Contains(stderr, tt.want) || strings.Contains(stderr, tt.not) {
			t.Errorf("%s, %+q: exit %d, %s", tt.dir, tt.author, code, stderr)
		}
	}
}
