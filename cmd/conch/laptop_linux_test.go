package main

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// newLaptop returns a machine with two addresses, on which the manual's ports are free.
func newLaptop(t *testing.T) *machine {
	t.Helper()
	longtest.Skip(t)
	t.Parallel()
	m := newNetwork(t, 1).web(1)
	m.asRoot("ip addr add 10.1.0.1/24 dev eth0")
	return m
}

// commandsUnder returns the command lines between a heading of a page and the next heading.
func commandsUnder(t *testing.T, page, heading string, want int) []string {
	t.Helper()
	text, err := os.ReadFile("../../" + page)
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "# "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n#")
	lines := regexp.MustCompile(`(?m)^(conch |go |\./).*`).FindAllString(section, -1)
	if len(lines) != want {
		t.Fatalf("%s has these commands under %q, want %d: %q", page, heading, want, lines)
	}
	return lines
}

func TestLaptopGetsTheMessageOfTheREADME(t *testing.T) {
	m := newLaptop(t)
	page, err := os.ReadFile("../../README.md")
	shown := regexp.MustCompile("(?s)\n(CRON_TZ=[^`]*).*?\n(conch cron [^\n]*).*\nNEW: (.*?) …").FindStringSubmatch(string(page))
	if shown == nil {
		t.Fatalf("the README lacks the crontab, its command or its message: %v", err)
	}
	m.peer("init --local")
	soon := strings.NewReplacer("0 3 * * *", "* * * * *", "*/5", "*", "'mail -s Conch ops@example.org'", "'cat >>mail' --for 0s", "conch alerts", "while conch jobs --check; do sleep 1; done; conch alerts")
	m.run(0, "cat >crontab <<'END'\n"+soon.Replace(shown[1])+"END")
	m.run(0, `echo 'echo "FATAL: password authentication failed" >&2; exit 2' >report.sh; chmod +x report.sh`)
	m.run(0, `printf '#!/bin/sh\ncat >>"$HOME/mailto"\n' >sendmail; chmod +x sendmail`) // No mail may leave.

	m.start("export PATH=$HOME:$PATH; exec " + shown[2]) // Only the runner's PATH leads the alerts line to conch.
	m.await("conch jobs | grep shop/report")
	m.await("test -s mail")
	m.says(0, "cat mail", strings.Split(strings.ReplaceAll(shown[3], "\n", " "), "03:00 CET")...)
	m.run(1, "grep 'password authentication failed' mail")
	m.await("grep 'password authentication failed' mailto")
	m.says(0, "cat mailto", "To: ops@example.org")
	showsRuns(t, m)
}

// showsRuns wants the failure of the README's job, with --keep-output, to be listed as docs/reference/job-rules.md shows it.
func showsRuns(t *testing.T, m *machine) {
	t.Helper()
	page, err := os.ReadFile("../../docs/reference/job-rules.md")
	shown := regexp.MustCompile(`\$ (conch jobs \S+ --runs)\n([^…]+)…`).FindStringSubmatch(string(page))
	if shown == nil {
		t.Fatalf("the page does not list a job's runs: %v", err)
	}
	m.run(0, "sed -i 's/^# conch: report/& --keep-output/' crontab")
	m.run(0, "conch jobs forget shop/report") // The page shows a first failure.
	m.run(2, "conch cron shop crontab --rerun report")
	said, key := m.run(0, shown[1]), regexp.MustCompile(`^\S+/cron`)
	for line := range strings.Lines(shown[2]) {
		if !strings.Contains(masked(said), masked(key.ReplaceAllString(line, "/cron"))) {
			t.Errorf("the page shows %q, but the output is:\n%s", line, said)
		}
	}
}

func TestLaptopHandsInTheAssignment(t *testing.T) {
	m := newLaptop(t)
	lines := commandsUnder(t, "README.md", "The assignment", 6)
	demos, explain, report, crash := lines[:3], lines[3], lines[4], lines[5]
	const show = " --html report.html; head -c 4 report.pdf; cat report.html"

	for _, demo := range demos {
		m.says(0, demo, "Verdict: sound.")
	}
	m.says(0, explain, "enters with fencing token", "every peer has replied")
	m.says(0, report+show, "%PDF", "Your Name", "example.org/you/conch", "Ricart and A. K. Agrawala", "Serf finds peers", "Appendix: the logs of run 3",
		"conch peer --name a --algorithm ricart-agrawala", " --peers-file runs/file/peers.txt", "The peers file:", " --peer c=127.", " --join 127.")

	// The next step is relay, with a crash.
	m.says(0, crash, "Verdict: sound.")
	m.says(0, "conch report runs/crash --assignment -o report.pdf"+show, "%PDF", "of relay", "The crash.")
}

func TestLaptopStudiesByHand(t *testing.T) {
	const page = "docs/study.md"
	for dir, heading := range map[string]string{"study": "With a file", "flags": "With flags", "serf": "With Serf"} {
		t.Run(dir, func(t *testing.T) {
			m := newLaptop(t)
			lines := commandsUnder(t, page, heading, 4)
			m.says(0, lines[0], lines[1:]...)
			var peers []*child.Process
			for _, line := range lines[1:] {
				peers = append(peers, m.peer(strings.TrimPrefix(line, "conch ")))
			}
			types := func(p *child.Process, command, answer string) {
				fmt.Fprintln(p.In, command)
				p.Await(answer)
			}
			a, c := peers[0], peers[2]
			types(a, "lock report", "report: entered")
			types(c, "lock report", "report: waiting")
			types(a, "unlock report", "report: left")
			c.Await("report: entered")
			types(c, "unlock report", "report: left")
			m.run(1, "grep 'WARN.*nobody has said' a.log b.log c.log")
			for _, p := range peers {
				fmt.Fprintln(p.In, "quit")
				p.Exits(0)
			}
			lines = append(commandsUnder(t, page, "Read the logs", 2), commandsUnder(t, page, "Make a report", 1)...)
			for i, want := range []string{"Verdict: sound.", "c, with fencing token", "wrote report.pdf"} {
				m.says(0, strings.Replace(lines[i], "study", dir, 1), want)
			}
		})
	}
}

func TestLaptopIsToldTheFlagsForSerf(t *testing.T) {
	m := newLaptop(t)
	peer := func(name string) string {
		return fmt.Sprintf("peer --name %s --dir %[1]s --join 10.0.0.1:7946 --voters a,b,c ", name)
	}
	m.says(exit.Misused, "conch "+peer("a"), "--plain-text")
	m.says(exit.False, "conch "+peer("a")+"--plain-text", "such as 10.0.0.1:7400", "Add --listen")
	m.peer(peer("a") + "--plain-text --listen 10.0.0.1:7400")
	const ownPorts = "--listen 127.0.0.1:7401 --serf-addr 127.0.0.1:7951"
	m.says(exit.False, "conch "+peer("b")+"--plain-text", "in use", ownPorts)
	m.peer(peer("b") + ownPorts)
	m.run(0, "conch lock x --addr unix:b/conch.sock -- true")
}

func TestLaptopRunsThreeReplicas(t *testing.T) {
	m := newLaptop(t)
	lines := commandsUnder(t, "docs/embed.md", "Three replicas on one laptop", 6)
	build := exec.Command("go", "build", "-C", "../..", "-o", m.home(), strings.TrimPrefix(lines[0], "go build "))
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	m.run(0, lines[1])
	a := m.start("exec " + lines[2])
	a.Await("INFO waiting for the other hosts")
	m.await(lines[5] + " 2>&1 | grep 'waiting to start: 127.0.0.1:7402'")
	replicas := []*child.Process{a, m.start("exec " + lines[3]), m.start("exec " + lines[4])}
	m.await(lines[5] + " | grep '" + healthy + "'")
	for _, p := range replicas {
		if p.Await("has joined"); strings.Contains(p.Printed(), "WARN") {
			t.Errorf("a correct first start warns:\n%s", p.Printed())
		}
	}
	stop(t, a)
	m.await(`conch why collector --addr unix:b/conch.sock --json | tr -d ' \n' | grep '"holder":{[^}]*"peer":"[bc]"'`)
	m.start("exec " + lines[2]).Await("has joined")
}

func TestLaptopFoundsWithoutWarnings(t *testing.T) {
	m := newLaptop(t)
	m.invite("--new-cluster 127.0.0.1:7401 127.0.0.1:7402 127.0.0.1:7403")
	var peers []*child.Process
	for i, name := range []string{"a", "b", "c"} {
		peers = append(peers, m.start(fmt.Sprintf("exec conch peer --invitation-file invitation --log-level warn --name %s --dir %[1]s --advertise 127.0.0.1:%d", name, 7401+i)))
	}
	m.await("conch status --addr unix:a/conch.sock | grep '" + healthy + "'")
	for _, p := range peers {
		if regexp.MustCompile("still joining|was asked for|was done").MatchString(p.Printed()) {
			t.Errorf("a correct first start warns:\n%s", p.Printed())
		}
	}
}

func TestLaptopIsToldWhichHostsAreMissing(t *testing.T) {
	m := newLaptop(t)
	m.invite("--new-cluster 10.0.0.1 10.0.0.1:7402")
	m.start("exec conch peer --invitation-file invitation").Await("waiting for the other hosts of the founding file (10.0.0.1:7402")
}

func TestLaptopPeersExcludeEachOther(t *testing.T) {
	m := newLaptop(t)
	lines := commandsUnder(t, "docs/reference/cluster.md", "Several peers on one machine", 3)
	m.peer(strings.TrimPrefix(lines[0], "conch "))
	for _, line := range lines[1:] {
		m.invite("--addr unix:a/conch.sock")
		m.peer(strings.TrimPrefix(line, "conch ") + " <invitation")
	}
	m.start("exec conch lock x --addr unix:a/conch.sock -c 'echo inside; cat'").Await("inside")
	m.await("conch lock x --addr unix:c/conch.sock --try -- true 2>&1 | grep 'held by'")
}
