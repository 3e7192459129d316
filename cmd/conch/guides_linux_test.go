package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// guide is a page of the manual whose commands a test runs.
type guide struct {
	t          *testing.T
	name, text string
	taken      map[string]bool
}

var (
	fencedBlock = regexp.MustCompile("(?s)```\n *(.*?)\n *```")
	inlineCode  = regexp.MustCompile("`((?:sudo )?conch [^`\n]*)`")
	javaBlock   = regexp.MustCompile("(?s)```java\n(.*?)```")
	// withoutPackage adapts a command to an ordinary user, whose files are in the home directory.
	withoutPackage = strings.NewReplacer("sudo ", "", "/etc/", "./", "/var/backups/", "./")
)

// readGuide returns a page. The test fails unless it takes every block, and every command with sudo.
func readGuide(t *testing.T, name string) guide {
	text, err := os.ReadFile("../../docs/" + name)
	if err != nil {
		t.Fatal(err)
	}

	g := guide{t, name, string(text), make(map[string]bool)}
	t.Cleanup(func() {
		blocks, inline := commandsIn(g.text)
		for _, command := range inline {
			if strings.HasPrefix(command, "sudo ") {
				blocks = append(blocks, command)
			}
		}
		for _, command := range blocks {
			if !g.taken[command] && !t.Failed() {
				t.Errorf("the test does not run this command of %s: %s", name, command)
			}
		}
	})
	return g
}

func commandsIn(text string) (blocks, inline []string) {
	for _, found := range fencedBlock.FindAllStringSubmatch(text, -1) {
		blocks = append(blocks, found[1])
	}
	for _, found := range inlineCode.FindAllStringSubmatch(text, -1) {
		inline = append(inline, found[1])
	}
	return blocks, inline
}

// command returns the first block under a heading that contains a text, or else the first such command in
// a sentence.
func (g guide) command(heading, text string) string {
	g.t.Helper()
	_, section, _ := strings.Cut(g.text, "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	blocks, inline := commandsIn(section)
	for _, command := range append(blocks, inline...) {
		if strings.Contains(command, text) {
			g.taken[command] = true
			return withoutPackage.Replace(command)
		}
	}
	g.t.Fatalf("%s has no command with %q under %q", g.name, text, heading)
	return ""
}

// billing is a service with a credential, on a machine outside the cluster. It has requests in Python, a
// leader and a long job.
type billing struct {
	*machine
	requests    *child.Process
	leader, job *child.Process
}

func startBilling(m *machine) billing {
	m.t.Helper()
	source, err := filepath.Abs("../..")
	if err != nil {
		m.t.Fatal(err)
	}
	m.asRoot(`cp -r "$1/clients/python/src/conch" "$1/cmd/conch/testdata/billing.py" "$2"; chmod -R a+rX "$2/conch" "$2/billing.py"`, source, m.home())

	const variable, work = "export CONCH_CREDENTIAL_FILE=billing.credential; ", " -- sh -c 'echo started; exec cat'"
	b := billing{machine: m}
	b.requests = m.start(variable + "exec python3 billing.py")
	b.leader = m.start("exec conch lead bill-leader --credential-file billing.credential" + work)
	b.job = m.start(variable + "exec conch lock bill-job --lease 1m" + work)
	b.leader.Expect("started")
	b.job.Expect("started")
	b.goesOn("its start")
	return b
}

// goesOn waits for further requests on both locks. It wants none to have failed, and both commands to have
// their first holds.
func (b billing) goesOn(after string) {
	b.t.Helper()
	b.run(0, "touch billing.log")
	lines := strings.TrimSpace(b.run(0, "wc -l <billing.log"))
	served := func(lock string) string {
		return fmt.Sprintf(`[ "$(tail -n +%s billing.log | grep -c 'ok %s')" -gt 20 ]`, lines, lock)
	}
	b.await("grep failed billing.log || { " + served("bill-0") + " && " + served("bill-1") + "; }")

	if failed := b.run(0, "grep -m 5 failed billing.log || true"); failed != "" {
		b.t.Fatalf("after %s, requests have failed:\n%s", after, failed)
	}
	for _, p := range []*child.Process{b.leader, b.job} {
		if p.Ended() || p.Out.String() != "started\n" {
			b.t.Fatalf("after %s, a command has lost its lock:\n%s", after, p.Printed())
		}
	}
}

// routine is a cluster whose operator follows the guides, while a service uses it.
type routine struct {
	*network
	clients, operations guide
	peers               map[*machine]*child.Process
	service             billing
}

// The commands of the guides for routine tasks work, and cost a service neither a request nor a hold.
func TestGuidesUnderLoad(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	n := newNetwork(t, 6)
	if n.web(1).start("command -v python3 && command -v curl").Wait() != 0 {
		t.Skip("it takes python3 and curl")
	}
	r := routine{network: n, clients: readGuide(t, "clients.md"), operations: readGuide(t, "operations.md")}
	web1, outside := n.web(1), n.web(6)
	r.peers = map[*machine]*child.Process{web1: web1.peer("init")}
	r.add(n.web(2), web1)
	r.add(n.web(3), web1)
	web1.awaitStatus(healthy)

	r.connectClient(web1, outside)
	r.connectJava(web1, outside)
	r.service = startBilling(outside)
	r.replaceCredential(web1, outside)
	r.monitor(web1, outside)
	r.backUp(web1)
	r.restartPeers()
	r.replaceMachines()
	r.replaceCredential(n.web(5), outside) // The client knows only addresses that it has learned.
	r.revoke(n.web(5))
}

func (r *routine) connectClient(member, outside *machine) {
	const heading = "Connect a client"
	member.run(0, r.clients.command(heading, "invite"))
	outside.run(0, "echo 'echo sent' >send.sh; chmod +x send.sh")
	outside.says(0, r.clients.command(heading, "conch lock"), "sent")
}

// javaProgram prints the view of the peer at its argument. The guide's code makes its client.
const javaProgram = `
import java.net.URI;
import java.net.http.*;
import java.util.List;
import javax.net.ssl.*;

class View {
	public static void main(String[] args) throws Exception {
		%s
		var request = HttpRequest.newBuilder(URI.create("https://" + args[0] + ":7420/conch.v1.Views/Get"))
			.header("Content-Type", "application/json").POST(HttpRequest.BodyPublishers.ofString("{}")).build();
		var answer = client.send(request, HttpResponse.BodyHandlers.ofString());
		System.out.println("status " + answer.statusCode() + ": " + answer.body());
	}
}
`

func (r *routine) connectJava(member, outside *machine) {
	const heading = "Java"
	convert, java := r.clients.command(heading, "keytool"), r.clients.command(heading, "java -D")
	makeClient := javaBlock.FindStringSubmatch(r.clients.text)
	if makeClient == nil {
		r.t.Fatal("clients.md has no Java code")
	}

	hasTools := outside.start("command -v javac && command -v openssl").Wait() == 0
	if !hasTools {
		r.t.Log("the commands for Java are skipped, because they take a JDK and openssl")
		return
	}

	member.run(0, r.clients.command("Prometheus and curl", "--pem"))
	outside.run(0, convert)
	outside.run(0, "cat >View.java <<'END'"+fmt.Sprintf(javaProgram, makeClient[1])+"END")
	outside.says(0, strings.Replace(java, "...", "View.java "+member.ip, 1), "status 200", member.name)
}

func (r *routine) replaceCredential(member, outside *machine) {
	const heading = "Replace a credential"
	listed := member.run(0, r.clients.command(heading, "invite --client"))
	id := regexp.MustCompile(`(?m)^(\w+) +client billing`).FindStringSubmatch(listed)
	if id == nil {
		r.t.Fatalf("the list lacks the credential:\n%s", listed)
	}

	outside.says(0, r.clients.command(heading, "conch status"), healthy)
	member.says(0, strings.Replace(r.clients.command(heading, "--revoke"), "ID", id[1], 1), "is revoked")
	r.service.goesOn("the replacement of its credential")
}

func (r *routine) monitor(member, outside *machine) {
	member.says(0, r.operations.command("Check the cluster", "status"), healthy)
	member.run(0, r.operations.command("Check the cluster", "--check"))

	member.run(0, r.clients.command("Prometheus and curl", "--pem"))
	outside.says(0, strings.Replace(r.clients.command("Prometheus and curl", "curl"), member.name, member.ip, 1), "bill-leader")

	_, remote, _ := strings.Cut(r.operations.command("The page", "ssh"), " "+member.name+" ")
	ui := member.start("exec " + remote + " >ui.log 2>&1")
	member.await("grep http:// ui.log")
	member.says(0, `curl -fsSL -b none "$(grep -om 1 'http://[^ ]*' ui.log)"`, "<title>")
	ui.Kill()
}

func (r *routine) backUp(member *machine) {
	member.run(0, "conch note set kept yes")
	member.run(0, r.operations.command("Backups", "conch backup"))
	member.run(0, r.operations.command("Backups", "conch restore"))
	member.says(0, "conch note get kept", "yes")
	r.service.goesOn("a restore")
}

func (r *routine) restartPeers() {
	const heading = "Restart a peer"
	restart := strings.Replace(r.operations.command(heading, "--can-stop"), "systemctl", "echo", 1)
	for _, m := range r.machines[:3] {
		m.await(r.operations.command("Check the cluster", "--check")) // The previous peer may still abstain.
		m.says(0, restart, "restart conch")
		stop(r.t, r.peers[m])
		r.peers[m] = m.peer("peer")
		m.await("conch status")
		r.service.goesOn("the restart of " + m.name)
	}
}

// add lets a machine join through a member.
func (r *routine) add(m, member *machine) {
	const heading = "Add or remove a machine"
	member.run(0, r.operations.command(heading, "invite")+" >invitation")
	join := strings.TrimPrefix(r.operations.command(heading, "join"), "conch ") + " <invitation"
	r.peers[m] = m.peer(join)
	m.await("conch status")
}

// replaceMachines leaves none of the peers that the service has started with.
func (r *routine) replaceMachines() {
	web1, web2, web3, web4, web5 := r.web(1), r.web(2), r.web(3), r.web(4), r.web(5)
	leave := func(m *machine, heading string) {
		m.run(0, r.operations.command(heading, "sudo conch leave"))
		r.peers[m].Exits(0)
		web4.awaitStatus(healthy)
		r.service.goesOn(m.name + " has left")
	}

	r.add(web4, web1)
	leave(web1, "Add or remove a machine")

	r.peers[web3].Kill()
	web2.awaitStatus("web3 is down")
	web2.run(0, r.operations.command("Replace a dead machine", "remove"))
	r.service.goesOn("the death of web3")
	web3.run(0, "rm -r "+web3.stateDir())
	r.add(web3, web2)
	web2.awaitStatus(healthy)

	r.add(web5, web2)
	leave(web2, "Replace all machines")

	r.add(web1, web4)
	stop(r.t, r.peers[web3])
	web4.run(0, r.operations.command("Replace all machines", "remove")+" web3")
	web5.awaitStatus(healthy)
	r.service.goesOn("the shutdown of web3")
}

func (r *routine) revoke(member *machine) {
	member.says(0, r.clients.command("Revoke a credential", "--revoke"), "billing is revoked")
	r.service.leader.Exits(exit.Denied)
	r.service.await("grep 'failed.*revoked' billing.log")
	r.service.requests.Finish()
	member.run(0, "conch lock bill-leader --wait 1m -- true")
}
