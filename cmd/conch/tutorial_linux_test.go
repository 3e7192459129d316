package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// tutorial is the text of docs/tutorial.md.
type tutorial struct {
	t    *testing.T
	text string
	zone string // of the machines
}

// afternoonZone returns a time zone in which the hour is 15. There, the tutorial's job does not
// become due during a test.
func afternoonZone() string {
	return fmt.Sprintf("Etc/GMT%+d", (time.Now().UTC().Hour()+21)%24-12) // The sign of these names is reversed.
}

// block returns the commands that are marked with a name, as a user without the package runs them.
func (p tutorial) block(name string) string {
	p.t.Helper()
	found := regexp.MustCompile("(?s)<!-- (?:machine|local): " + name + " -->\n```\n(.*?)\n```").FindStringSubmatch(p.text)
	if found == nil {
		p.t.Fatalf("the tutorial has no block %s", name)
	}
	return strings.NewReplacer("sudo ", "", "/etc/conch/cron/", "./", "$USER", "shop", "Europe/Berlin", p.zone).Replace(found[1])
}

// cronJobs returns the commands in a block of crontab lines.
func (p tutorial) cronJobs(name string) (commands []string) {
	for _, line := range regexp.MustCompile(`(?m)^(?:[\d*/]+ +){5}(.*)`).FindAllStringSubmatch(p.block(name), -1) {
		commands = append(commands, line[1])
	}
	return commands
}

// shows wants the first output that the tutorial shows after a block to be part of what was printed.
func (p tutorial) shows(name, printed string) {
	p.t.Helper()
	found := regexp.MustCompile("(?s)<!-- machine: " + name + " -->.*?```text\n(.*?)```").FindStringSubmatch(p.text)
	for line := range strings.Lines(strings.NewReplacer("sudo ", "", "conch-invite-…", "conch-invite-").Replace(found[1])) {
		if !strings.Contains(printed, strings.TrimSpace(line)) {
			p.t.Errorf("the tutorial shows %q after the block %s, but the output is:\n%s", line, name, printed)
		}
	}
}

// followFirstPart follows the part for one machine, which must leave the machine ready for the rest.
func (p tutorial) followFirstPart(m *machine) {
	p.t.Helper()
	peer := m.peer(strings.TrimPrefix(p.block("cluster"), "conch "))
	m.says(0, p.block("compete")+"\nwait", "begin\nend\nbegin\nend\n")
	for _, want := range []string{"hello\n", ""} {
		if said := m.run(0, p.block("once")); said != want {
			p.t.Errorf("the job printed %q, want %q", said, want)
		}
	}
	m.run(0, p.block("leave")+" --yes")
	peer.Exits(0)
}

// followJob follows the steps from the crontab to its change. The machines share a home directory.
func (p tutorial) followJob(web1, web2 *machine, alerts string) {
	p.t.Helper()
	web1.run(0, p.block("script"))
	web1.says(0, strings.Replace(p.block("crontab"), "mail -s", "true -s", 1), "shop/report") // No mail may leave.
	for _, m := range []*machine{web1, web2} {
		m.start("exec conch cron shop ./shop")
	}
	web2.await(p.block("jobs") + " | grep shop/report")
	if said := web2.run(0, alerts); said != "" {
		p.t.Errorf("a new crontab causes a message:\n%s", said)
	}

	job := p.block("job")
	web1.run(1, job)
	p.shows("job", web2.run(0, alerts))
	p.shows("runs", web2.run(0, p.block("runs")))
	web1.run(0, p.block("repair"))
	p.shows("repair", web1.run(0, job))
	web2.says(exit.OK, alerts, "OVER: job shop/report")
	quoted := regexp.MustCompile("says that the job is `([^`]+)`").FindStringSubmatch(p.text)
	if said := web2.run(0, job); quoted == nil || !strings.Contains(said, quoted[1]) {
		p.t.Errorf("the tutorial says %q, but the command prints:\n%s", quoted, said)
	}

	web1.run(0, p.block("edit"))
	web2.await(p.block("jobs") + " | grep -F '0 4 * * *'")
	web2.says(0, p.block("pause"), "is paused")
	web2.run(0, "conch jobs resume shop/report")
}

// The tutorial works without the package, and prints what it says. TestMachine in packaging/release
// follows it with the package.
func TestTutorial(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	text, err := os.ReadFile("../../docs/tutorial.md")
	if err != nil {
		t.Fatal(err)
	}
	page, n := tutorial{t, string(text), afternoonZone()}, newNetwork(t, 3)
	web1, web2, web3 := n.web(1), n.web(2), n.web(3)
	page.followFirstPart(web1)

	first := web1.start("exec script -qefc 'exec " + page.block("init") + "' /dev/null")
	first.Await(" listens on ")
	page.shows("init", first.Printed())
	join := strings.TrimPrefix(page.block("join"), "conch ") + " <<END\n" + printedInvitation(t, first) + "\nEND"
	page.shows("join", web2.peer(join).Printed())
	start := time.Now()
	third := web3.peer(join)
	for _, m := range n.machines {
		m.awaitStatus(healthy)
	}
	t.Logf("three machines were ready %s after the third command", since(start))
	first.Await("ready: " + healthy)
	if said := first.Printed(); strings.Contains(said, "not connected") || strings.Contains(said, "asked for") {
		t.Errorf("the first peer is not calm:\n%s", said)
	}
	page.shows("status", web2.run(0, page.block("status")))

	alerts := strings.Replace(page.cronJobs("crontab")[1], "mail -s Conch ops@example.org", "cat", 1) + " --for 0s"
	page.followJob(web1, web2, alerts)

	stop(t, third)
	web1.await("! conch status --check")
	web1.says(exit.OK, alerts, "NEW: voter web3 is down")
	web3.says(exit.OK, alerts, "web3 cannot use the cluster")
	page.shows("stop", web1.run(0, page.block("status")))
	web1.run(1, "echo 'exit 1' >>report.sh; "+page.block("job")+" --force")
	web2.says(exit.OK, alerts, "NEW: shop/report failed on web1")
	web3.peer("peer")
	web1.awaitStatus(healthy)
}
