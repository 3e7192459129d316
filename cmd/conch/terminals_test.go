package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/child"
)

// terminals are the three terminals of docs/study.md.
type terminals struct {
	t        *testing.T
	dir      string
	commands string // as conch demo prepare has printed them
}

func prepareTerminals(t *testing.T) terminals {
	t.Helper()
	page, err := os.ReadFile("../../docs/study.md")
	if err != nil {
		t.Fatal(err)
	}
	lines := regexp.MustCompile("```\nconch (demo prepare .*)\n(conch peer .*)\n").FindStringSubmatch(string(page))
	if lines == nil {
		t.Fatal("the page does not have the commands")
	}
	ts := terminals{t: t, dir: t.TempDir()}
	prepare := ts.conch(lines[1])
	prepare.Exits(exit.OK)
	ts.commands = filepath.ToSlash(prepare.Printed())
	if !strings.Contains(ts.commands, lines[2]) {
		t.Fatalf("the page has\n%s\nbut the command prints\n%s", lines[2], ts.commands)
	}
	ts.conch(lines[1]).Exits(exit.Misused) // It does not reset a cluster that exists.
	return ts
}

func (ts terminals) conch(line string) *child.Process {
	cmd := child.Self(strings.Fields(line)...)
	cmd.Dir = ts.dir
	return child.Start(ts.t, cmd)
}

// start starts a peer, whose log is its standard error. With the default TTL, a peer would rightly warn
// of another that a busy machine holds up for two seconds.
func (ts terminals) start(name string) *child.Process {
	p := ts.conch(regexp.MustCompile("conch (peer --name " + name + " .*) 2>").FindStringSubmatch(ts.commands)[1] + " --ttl 10m")
	p.Await(" listens on ")
	return p
}

// awaitContact waits until a peer has links to the first incarnations of others. A peer that quits without
// a link to some voter cannot tell that voter to free its vote, which may then stay taken for the long TTL.
func awaitContact(p *child.Process, others ...string) {
	for _, name := range others {
		p.Await("has contact with incarnation 1 of " + name)
	}
}

// enter types the commands to take and release the lock, and returns the token.
func (ts terminals) enter(p *child.Process) int {
	ts.t.Helper()
	fmt.Fprintln(p.In, "lock report")
	p.Await("report: entered")
	fmt.Fprintln(p.In, "unlock report")
	p.Await("report: left")
	token, err := strconv.Atoi(regexp.MustCompile(`entered .* token (\d+)`).FindStringSubmatch(p.Printed())[1])
	if err != nil {
		ts.t.Fatal(err)
	}
	return token
}

// The logs of the three terminals have no warning, and numbers as short as those of the
// report. A peer that is started again repeats no token, even without its directory.
func TestThreeTerminals(t *testing.T) {
	t.Parallel()
	ts := prepareTerminals(t)
	a := ts.start("a")
	a.Await("is not connected to c")
	b, c := ts.start("b"), ts.start("c")
	awaitContact(b, "a", "c")
	awaitContact(c, "a", "b")
	if first, second := ts.enter(a), ts.enter(c); first != 1 || second <= first {
		t.Errorf("the tokens are %d and %d", first, second)
	}
	for _, p := range []*child.Process{a, b, c} {
		if regexp.MustCompile(`level=(WARN|ERROR)|clock=\d{5}`).MatchString(p.Printed()) {
			t.Errorf("a log has a warning or a long clock:\n%s", p.Printed())
		}
	}
	last := ts.enter(b)
	for _, wipe := range []bool{false, true} {
		fmt.Fprintln(c.In, "quit")
		c.Exits(exit.OK)
		if wipe {
			if err := os.RemoveAll(filepath.Join(ts.dir, "study", "c")); err != nil {
				t.Fatal(err)
			}
		}
		c = ts.start("c")
		awaitContact(c, "a", "b")
		next := ts.enter(c)
		if next <= last {
			t.Errorf("token %d follows %d", next, last)
		}
		last = next
	}
}
