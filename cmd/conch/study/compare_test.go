package study

import (
	"encoding/csv"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/lab/compare"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// The same flags print the same bytes, and timings are not among them.
func TestCompare(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	for _, args := range []string{
		"--entries 30",
		"--peers 1,2 --entries 20 --load heavy",
		"--peers 31 --entries 5 --algorithms relay,maekawa",
		"--peers 9,3..4,3 --entries 10 --algorithms token-ring --load medium",
		"--deaths --algorithms raymond",
	} {
		args := append([]string{"compare", "--seed", "7"}, strings.Fields(args)...)
		code, stdout, stderr := runConch(t, args...)
		if code != exit.OK || stdout == "" || !strings.HasPrefix(stderr, "took ") {
			t.Fatalf("%v: exit %d, %q\n%s", args, code, stderr, stdout)
		}
		if _, again, _ := runConch(t, args...); again != stdout {
			t.Errorf("first\n%s\nthen\n%s", stdout, again)
		}
	}
	_, one, _ := runConch(t, "compare", "--seed", "1", "--peers", "5", "--load", "medium", "--algorithms", "relay")
	if _, other, _ := runConch(t, "compare", "--seed", "2", "--peers", "5", "--load", "medium", "--algorithms", "relay"); one[20:] == other[20:] {
		t.Error("another seed makes the same runs")
	}
}

func TestCompareFormats(t *testing.T) {
	t.Parallel()
	base := []string{"compare", "--entries", "10", "--peers", "3,4", "--algorithms", "lamport,relay"}
	chart := filepath.Join(t.TempDir(), "messages.svg")
	code, stdout, stderr := runConch(t, append(base, "--json", "--chart", chart)...)
	var r compare.Result
	if err := json.Unmarshal([]byte(stdout), &r); code != exit.OK || err != nil || len(r.Rows) != 12 || len(r.Deaths) != 4 || r.Unit != "T" {
		t.Errorf("exit %d, %v, %s\n%s", code, err, stderr, stdout)
	}
	svg, err := os.ReadFile(chart)
	if err != nil || !strings.HasPrefix(string(svg), "<svg") && !strings.HasPrefix(string(svg), "<?xml") || !strings.Contains(string(svg), "lamport") {
		t.Errorf("%v, %.60s", err, svg)
	}
	code, stdout, _ = runConch(t, append(base, "--csv")...)
	lines, err := csv.NewReader(strings.NewReader(stdout)).ReadAll()
	if code != exit.OK || err != nil || len(lines) != 13 {
		t.Errorf("exit %d, %v\n%s", code, err, stdout)
	}
	if code, stdout, _ = runConch(t, append(base, "--markdown")...); code != exit.OK || strings.Count(stdout, "| peers, ") != 3 {
		t.Errorf("exit %d\n%s", code, stdout)
	}
}

func TestCompareBadUsage(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, c := range []struct{ args, want string }{
		{"compare now", "unexpected argument"},
		{"compare --algorithms luck", `--algorithms: no algorithm is called "luck"; there are: relay, `},
		{"compare --algorithms relay,lamprot", "did you mean lamport?"},
		{"compare --algorithms relay,relay", "relay is named twice"},
		{"compare --algorithms=", "--algorithms: name one or more"},
		{"compare --peers 0", `--peers "0": use numbers from 1 to 31`},
		{"compare --peers 3..32", `--peers "3..32"`},
		{"compare --peers 5..3", `--peers "5..3"`},
		{"compare --peers 3..", `--peers "3.."`},
		{"compare --peers 3,many", `--peers "many"`},
		{"compare --load much", `--load "much": use light, medium, heavy or all`},
		{"compare --entries 0", "--entries 0: use 1 to 100000"},
		{"compare --real --entries 10001", "--entries 10001: use 1 to 10000"},
		{"compare --json --csv", "json"},
		{"compare --real --markdown", "markdown"},
		{"compare --deaths --peers 3", "deaths"},
		{"compare --chart=", "--chart: name a file"},
		{"compare --chart " + dir, "is a directory"},
		{"compare --chart " + dir + "/none/a.svg", "cannot be written"},
	} {
		code, stdout, stderr := runConch(t, strings.Split(c.args, " ")...)
		if code != exit.Misused || stdout != "" || !strings.Contains(stderr, c.want) {
			t.Errorf("conch %s: exit %d, %q, %q, want %q", c.args, code, stdout, stderr, c.want)
		}
	}
}
