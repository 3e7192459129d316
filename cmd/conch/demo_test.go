package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/conchlock/conch/algo/roster"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/lab/check"
	"github.com/conchlock/conch/internal/lab/compare"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// TestDemo runs the demo as it is, with real processes, and then looks at what
// it left as a person would: check and explain.
func TestDemo(t *testing.T) {
	t.Parallel()
	tests := []struct {
		args    string
		entries int
	}{
		{"--algorithm ricart-agrawala", 9},
		{"--algorithm token-ring --discovery flags", 9},
		{"--algorithm raymond:star --peers 4 --entries 2", 8},
		{"--peers 1 --entries 2", 2},
		{"--peers 5 --entries 2 --seed 7", 10},
		{"--discovery serf --guests 1 --entries 2", 8},
		{"--discovery serf --algorithm maekawa --peers 4 --entries 2", 8},
	}
	for _, tt := range tests {
		t.Run(tt.args, func(t *testing.T) {
			if strings.Contains(tt.args, "serf") {
				longtest.Skip(t)
				longtest.SkipUnderRace(t)
			}
			t.Parallel()
			dir := filepath.Join(t.TempDir(), "run")
			args := append([]string{"demo", "--explain", "--dir", dir}, strings.Fields(tt.args)...)
			code, stdout, stderr := runConch(t, args...)
			if code != exit.OK {
				t.Fatalf("exit %d, stderr %q\n%s", code, stderr, stdout)
			}
			for _, file := range []string{"peers.txt", "a.ndjson", "a.log", "critical-section.txt", "verdict.json", "state/a"} {
				if _, err := os.Stat(filepath.Join(dir, file)); err != nil && (file != "peers.txt" || !strings.Contains(tt.args, "serf")) {
					t.Error(err)
				}
			}
			verdict, err := check.Dir(dir)
			if err != nil {
				t.Fatal(err)
			}
			// On a busy machine a peer may lose a lease inside; then it enters once more.
			entries := tt.entries + verdict.Totals.Lost
			if code, stdout, stderr := runConch(t, "check", dir); code != exit.OK || verdict.Totals.Exits != tt.entries || !strings.Contains(stdout, fmt.Sprint(entries, " entries")) {
				t.Errorf("check: exit %d, want %d entries, %d of them to the end:\n%s%s", code, entries, tt.entries, stdout, stderr)
			}
			if code, story, stderr := runConch(t, "explain", dir, "--entry", "2"); code != exit.OK || !toldBy(stdout, story) {
				t.Errorf("explain: exit %d, and not what the demo told:\n%s%s", code, story, stderr)
			}
			if code, story, stderr := runConch(t, "explain", dir, "--json"); code != exit.OK || !strings.Contains(story, `"Entry 1 of lock`) {
				t.Errorf("explain as JSON: exit %d\n%s%s", code, story, stderr)
			}
			if code, _, stderr := runConch(t, "explain", dir, "--entry", "100"); code != exit.False || !strings.Contains(stderr, "100") {
				t.Errorf("explain an entry that is not there: exit %d, %q", code, stderr)
			}
		})
	}
}

// toldBy says that a demo has told a story, with the line above it that says how to read it.
func toldBy(demo, story string) bool {
	legend, told, _ := strings.Cut(story, "\n")
	return legend != "" && strings.Contains(demo, legend) && strings.Contains(demo, told)
}

// briefTTL returns the TTL of demos that wait for leases to end. It is longer under the race
// detector, with which peers cannot keep up with a short one on a small machine.
func briefTTL() string {
	if longtest.Race {
		return "3s"
	}
	return "300ms"
}

// Without --explain a demo fits a screen: a lane for each peer, the verdict, and what to go
// on with.
func TestDemoSummary(t *testing.T) {
	t.Parallel()
	code, out, stderr := runConch(t, "demo", "--crash", "--kill", "2", "--peers", "5", "--ttl", briefTTL(), "--dir", filepath.Join(t.TempDir(), "run"))
	if code != exit.OK || strings.Count(out, "\n") > 25 {
		t.Errorf("exit %d, %s%s", code, out, stderr)
	}
	for _, want := range []string{"is killed (-9) inside", "\u00d7 is down", "\na    ", "entries, ", "\nVerdict: sound.", " explain ", " --assignment --author "} {
		if !strings.Contains(out, want) {
			t.Errorf("nothing says %q:\n%s", want, out)
		}
	}
}

// An interrupted demo ends its peers and says how far it came.
func TestDemoInterrupted(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var out, errOut bytes.Buffer
	code, _ := exit.Run(ctx, rootCommand(), []string{"demo", "--dir", filepath.Join(t.TempDir(), "run")}, strings.NewReader(""), &out, &errOut)
	if code != exit.Unknown || !strings.Contains(errOut.String(), "interrupted after") {
		t.Errorf("exit %d, %q", code, errOut.String())
	}
}

// A demo that kills its peers ends with all entries made and a sound verdict,
// whatever the algorithm; the verdict knows of the hold that was broken off.
func TestDemoKills(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	ways := longtest.Pick(1, 1, 4)
	for _, algorithm := range demoed() {
		for _, c := range []struct {
			args        string
			exits       int
			crash, kill int
		}{
			{"--peers 4 --entries 3 --crash --kill 2 --seed 6 --ttl " + briefTTL() + " --discovery flags", 12, 1, 2},
			{"--crash --seed 1", 9, 1, 0},
			{"--crash --seed 2 --ttl 500ms", 9, 1, 0},
			{"--peers 5 --entries 2 --kill 3 --seed 5 --ttl 300ms", 10, 0, 3},
		}[:ways] {
			t.Run(algorithm+" "+c.args, func(t *testing.T) {
				t.Parallel()
				dir := filepath.Join(t.TempDir(), "run")
				code, stdout, stderr := runConch(t, append([]string{"demo", "--explain", "--algorithm", algorithm, "--dir", dir}, strings.Fields(c.args)...)...)
				if code != exit.OK {
					t.Fatalf("exit %d, stderr %q\n%s", code, stderr, stdout)
				}
				inside := strings.Count(stdout, "is killed (-9) inside the critical section")
				if all := strings.Count(stdout, "is killed (-9)"); inside != c.crash || all != c.crash+c.kill {
					t.Errorf("%d killed, %d of them inside", all, inside)
				}
				if n := strings.Count(stdout, "is started again"); n != c.crash+c.kill {
					t.Errorf("%d started again", n)
				}
				text, err := os.ReadFile(filepath.Join(dir, "verdict.json"))
				if err != nil {
					t.Fatal(err)
				}
				var r check.Report
				if err := json.Unmarshal(text, &r); err != nil {
					t.Fatal(err)
				}
				// Whoever is killed outside may have entered in that moment.
				if r.Totals.Exits+r.Totals.Died-c.crash < c.exits || r.Totals.Died < c.crash {
					t.Errorf("%+v", r.Totals)
				}
				if c.crash == 0 {
					return
				}
				killed := slices.IndexFunc(r.Broken, func(x check.Broken) bool { return x.How == "killed" }) // on a busy machine others may be lost
				if killed < 0 {
					t.Fatalf("nobody was killed inside: %+v", r.Broken)
				}
				x := r.Broken[killed]
				if x.Next == "" || x.After <= 0 {
					t.Errorf("%+v", x)
				}
				if !strings.Contains(stdout, fmt.Sprintf("the hold with token %d of %s ended when %s was killed; ", x.Token, x.Peer, x.Peer)) {
					t.Errorf("the verdict does not tell of %+v", x)
				}
				told := strings.Contains(stdout, fmt.Sprintf("%s is killed inside, with fencing token %d (by the demo)", x.Peer, x.Token)) ||
					strings.Contains(stdout, fmt.Sprintf("(%s had been killed inside, with fencing token %d, ", x.Peer, x.Token)) // before the next had asked
				if !told {
					t.Errorf("no story tells of %+v\n%s", x, stdout)
				}
			})
		}
	}
}

// demoed are the algorithms that run as processes: a few by default, as the processes are
// the same.
func demoed() []string {
	names := roster.Names()
	return names[:longtest.Pick(2, 3, len(names))]
}

// A demo writes its report beside the traces.
func TestDemoReport(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "run")
	if code, _, stderr := runConch(t, "demo", "--entries", "1", "--dir", dir, "--report"); code != exit.OK || !strings.Contains(stderr, "conch: wrote "+dir) {
		t.Fatalf("exit %d, %s", code, stderr)
	}
	for name, begins := range map[string]string{"report.pdf": "%PDF-", "report.html": "<!DOCTYPE html>"} {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil || !bytes.HasPrefix(text, []byte(begins)) {
			t.Errorf("%s begins with %.20q (%v)", name, text, err)
		}
	}
}

// Real processes are measured by the same code, and leave nothing behind. What
// asks everybody costs the same whatever the moments are.
func TestCompareReal(t *testing.T) {
	longtest.Skip(t)
	longtest.SkipUnderRace(t)
	temp := t.TempDir()
	t.Setenv("TMPDIR", temp)
	code, stdout, stderr := runConch(t, "compare", "--real", "--algorithms", "ricart-agrawala,lamport", "--entries", "9", "--json")
	var r compare.Result
	if err := json.Unmarshal([]byte(stdout), &r); code != exit.OK || err != nil || len(r.Rows) != 2 || r.Unit != "us" || len(r.Deaths) > 0 {
		t.Fatalf("exit %d, %v, %s\n%s", code, err, stderr, stdout)
	}
	for _, x := range r.Rows {
		if x.Entries != 9 || x.Messages != x.Most || x.Peers != 3 || x.Load != compare.Heavy || x.WaitP99 <= 0 {
			t.Errorf("%+v", x)
		}
	}
	if left, err := os.ReadDir(temp); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}
