package report

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/conchlock/conch/algo/roster"
	"github.com/conchlock/conch/internal/lab/history"
	"github.com/conchlock/conch/internal/lab/report/primer"
	"github.com/conchlock/conch/internal/testkit/tracetest"
	"github.com/conchlock/conch/internal/trace"
)

// shipped has the runs of the reports that release 0.14 came with.
const shipped = "testdata/runs/"

// discussion is the section on a contended entry, as a reader sees it.
type discussion struct {
	text   string
	quoted []string // the lines in its table, such as a:17
}

var (
	contentionSection = regexp.MustCompile(`(?s)# 5\. (A contended|An) entry\n.*?\n# 6\.`)
	quotedLine        = regexp.MustCompile(`(?m)^(\w+:\d+) \| `)
	citedLine         = regexp.MustCompile(`\b[a-z]\w*:\d+`)
	safetyParagraph   = regexp.MustCompile(`(?m)^Safety \(R2\)\. .* So the exit happened before the entry.*$`)
)

func discuss(t *testing.T, dirs ...string) discussion {
	t.Helper()
	d, err := Compose(dirs, handInOptions())
	if err != nil {
		t.Fatal(err)
	}
	section := discussion{text: contentionSection.FindString(text(d.Blocks))}
	for _, m := range quotedLine.FindAllStringSubmatch(section.text, -1) {
		section.quoted = append(section.quoted, m[1])
	}
	if len(section.quoted) == 0 {
		t.Fatalf("the report has no table of a contended entry:\n%s", text(d.Blocks))
	}
	return section
}

// checkSafety wants an argument for safety that cites only lines of the table.
func (d discussion) checkSafety(t *testing.T) {
	t.Helper()
	cited := citedLine.FindAllString(safetyParagraph.FindString(d.text), -1)
	if len(cited) != 3 {
		t.Errorf("safety is argued from %q, want an exit, a receipt and an entry:\n%s", cited, d.text)
	}
	for _, line := range cited {
		if !slices.Contains(d.quoted, line) {
			t.Errorf("the table lacks %s:\n%s", line, d.text)
		}
	}
}

// eachLine calls visit for each line of a run that concerns a lock, with its name in the report.
func eachLine(t *testing.T, dir string, visit func(name string, e *history.Merged)) {
	t.Helper()
	r, err := readRun(dir, 1, "")
	if err != nil {
		t.Fatal(err)
	}
	m, err := r.merger()
	if err != nil {
		t.Fatal(err)
	}
	for e := range m.Events() {
		if e.Lock != "" {
			visit(r.line(e.Pos, false).Text, e)
		}
	}
}

// With each line, the table has all earlier lines of that peer, and with each receipt it has the send.
// So every peer that enters there has all its replies there.
func TestTableHasTheCausesOfEachLine(t *testing.T) {
	t.Parallel()
	dirs := map[string]string{}
	for _, name := range roster.Names() {
		dirs[name] = recorded(t, name)
	}
	delete(dirs, "maekawa") // Its past is too long; see TestTableOfOnePeer.
	for _, name := range []string{"three", "ricart-agrawala/file", "ricart-agrawala/flags", "ricart-agrawala/serf"} {
		dirs["shipped "+name] = shipped + name
	}

	for name, dir := range dirs {
		t.Run(name, func(t *testing.T) {
			d := discuss(t, dir)
			if name != "relay" { // In that run, all entries but the first wait for a crashed peer, or for none.
				d.checkSafety(t)
			}

			skipped, sent := map[int]string{}, map[trace.MessageID]bool{}
			eachLine(t, dir, func(line string, e *history.Merged) {
				switch {
				case !slices.Contains(d.quoted, line):
					skipped[e.Who] = line
				case skipped[e.Who] != "":
					t.Fatalf("the table has %s, but not %s:\n%s", line, skipped[e.Who], d.text)
				case e.Kind == trace.Send:
					sent[e.Message.ID] = true
				case e.Kind == trace.Receive && !sent[e.Message.ID]:
					t.Fatalf("the table has the receipt %s, but not its send:\n%s", line, d.text)
				}
			})
		})
	}
}

// If the whole past is too long, the table has one peer's lines without a gap, and says so.
func TestTableOfOnePeer(t *testing.T) {
	t.Parallel()
	for name, dir := range map[string]string{
		"maekawa":           recorded(t, "maekawa"),
		"repeated requests": shipped + "serf",
		"nine peers":        write(t, tracetest.Play(tracetest.Config{Seed: 1, Peers: 9, Entries: 1})),
	} {
		t.Run(name, func(t *testing.T) {
			d := discuss(t, dir)
			d.checkSafety(t)
			if !strings.Contains(d.text, "The table has only the lines of ") || !strings.Contains(d.text, "Earlier messages are left out.") {
				t.Errorf("the section does not say what it leaves out:\n%s", d.text)
			}
			if n := strings.Count(d.text, " enters the critical section"); n != 1 {
				t.Errorf("%d peers enter:\n%s", n, d.text)
			}

			entry := d.quoted[len(d.quoted)-1]
			peer, _, _ := strings.Cut(entry, ":")
			var sinceRequest, want []string
			eachLine(t, dir, func(line string, e *history.Merged) {
				if string(e.Peer) != peer {
					return
				}
				if e.Kind == trace.Request {
					sinceRequest = nil
				}
				sinceRequest = append(sinceRequest, line)
				if line == entry {
					want = sinceRequest
				}
			})
			got := slices.DeleteFunc(d.quoted, func(line string) bool { return !strings.HasPrefix(line, peer+":") })
			if !slices.Equal(got, want) {
				t.Errorf("the table has the lines %q of %s, want %q", got, peer, want)
			}
		})
	}
}

// In the first run, c asks while b is inside, but b has left when the request arrives. Another run is
// the better example, because a peer holds back its reply.
func TestContendedEntryShowsAReplyHeldBack(t *testing.T) {
	t.Parallel()
	runs := shipped + "ricart-agrawala/"
	if d := discuss(t, runs+"file"); !strings.Contains(d.text, "This is entry 2 of run 1. Peer c asked before b had left.") {
		t.Errorf("of the first run alone, the section says:\n%s", d.text)
	}
	d := discuss(t, runs+"file", runs+"flags", runs+"serf")
	for _, want := range []string{"a holds back its reply", "The lines that are cited here are in the logs of run 2."} {
		if !strings.Contains(d.text, want) {
			t.Errorf("the section does not say %q:\n%s", want, d.text)
		}
	}
}

// The stamps explain the order only under an algorithm that goes by them.
func TestOrderOfTheContendedEntry(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"ricart-agrawala": "Peer b had to wait for a. The requests had the stamps 3.a and 3.b. " +
			"At equal times, the name that sorts first counts as older. The oldest goes first, so a entered, then b.",
		"token-ring": "Peer d had to wait for c. First c entered, then d. In this algorithm, the stamps do not decide the order.",
	} {
		if d := discuss(t, recorded(t, name)); !strings.Contains(d.text, want) {
			t.Errorf("%s: the section does not say %q:\n%s", name, want, d.text)
		}
	}
}

func TestReportSaysWhyItsAlgorithmSuits(t *testing.T) {
	t.Parallel()
	reason := regexp.MustCompile(`(?m)^Why it suits the assignment\. (.*\(R1\).*\(R2\).*\(R3\).*\.)$`)
	seen := map[string]bool{}
	for _, name := range roster.Names() {
		d, err := Compose([]string{recorded(t, name)}, handInOptions())
		if err != nil {
			t.Fatal(err)
		}
		m := reason.FindStringSubmatch(text(d.Blocks))
		if m == nil {
			t.Errorf("%s: the report does not relate %s to the three requirements", name, primer.Of(name).Title)
			continue
		}
		if n := strings.Count(m[1], ". ") + 1; n < 2 || n > 3 || seen[m[1]] {
			t.Errorf("%s: want two or three sentences of its own, got %q", name, m[1])
		}
		seen[m[1]] = true
	}
}
