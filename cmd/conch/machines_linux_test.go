package main

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// These tests set up clusters as an ordinary user does, with real processes on the machines of a
// network. They log how long that takes.

const healthy = "3 voters, encrypted, survives 1 failure"

// invite puts a new invitation into a file that all machines see.
func (m *machine) invite(flags string) {
	m.t.Helper()
	m.run(0, "conch invite "+flags+" >invitation")
}

// joinAll starts conch join on some machines at once, and returns their peers when all serve.
func joinAll(machines []*machine, flags string) (peers []*child.Process) {
	for _, m := range machines {
		peers = append(peers, m.start("exec conch join --invitation-file invitation "+flags))
	}
	for _, p := range peers {
		p.Await(" listens on ")
	}
	return peers
}

// cluster makes all machines members, and returns their peers when three of them vote.
func (n *network) cluster(initFlags string) []*child.Process {
	n.t.Helper()
	peers := []*child.Process{n.web(1).peer("init " + initFlags)}
	n.web(1).invite("--reusable")
	peers = append(peers, joinAll(n.machines[1:3], "")...)
	for _, m := range n.machines[:3] {
		m.awaitStatus(healthy)
	}
	return append(peers, joinAll(n.machines[3:], "")...)
}

func stop(t *testing.T, peer *child.Process) {
	t.Helper()
	if err := peer.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	peer.Exits(0)
}

// A job keeps its lock and its token while one voter dies and a spare takes its vote, and while
// another loses its disk and joins again.
func TestJobOutlivesVoters(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	n := newNetwork(t, 4)
	peers, web1 := n.cluster("--replace-after 5s"), n.web(1)
	job := web1.start(`exec conch lock long -- sh -c 'echo $CONCH_TOKEN; exec cat'`)
	token := job.Line()
	waiter := n.web(4).start("exec conch lock long -- echo inside")
	undisturbed := func() {
		t.Helper()
		n.web(4).says(0, "conch why long", "token  "+token)
		if job.Ended() || job.Printed() != token+"\n" || waiter.Out.Len() > 0 {
			t.Fatalf("the job says %q, and the waiter %q", job.Printed(), waiter.Printed())
		}
	}

	start := time.Now()
	n.hub.asRoot("ip link set web3 down")
	peers[2].Kill()
	web1.awaitStatus("WARNING: voter web3 is down")
	web1.await(`conch voters | grep -E '^web4 +voter +up'`)
	web1.awaitStatus(healthy)
	t.Logf("web4 had the vote of web3 after %s", since(start))
	undisturbed()

	peers[1].Kill()
	if err := os.RemoveAll(n.web(2).stateDir()); err != nil {
		t.Fatal(err)
	}
	start = time.Now()
	n.web(2).peer("join --invitation-file invitation")
	n.web(2).awaitStatus(healthy)
	web1.awaitStatus(healthy)
	t.Logf("web2 had its vote back after %s", since(start))
	undisturbed()

	peers[0].Await("web3 is down")
	peers[0].Await("web3 loses its vote (web3 has been down for 5s")
	job.Finish()
	waiter.Expect("inside")
}

// A member starts again without flags, and with those that conch join was given. After it has left,
// it stays out until it joins again.
func TestLifeOfAMember(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	n := newNetwork(t, 3)
	web1, web2, web3 := n.web(1), n.web(2), n.web(3)
	if said := web1.peer("init --ttl 2s --voters 5 --replace-after 1h").Printed(); strings.Contains(said, "conch-invite") || !strings.Contains(said, "run conch invite") {
		t.Errorf("without a terminal, conch init says:\n%s", said)
	}
	web1.says(exit.False, "conch init", "already the member web1", "conch invite")
	web1.invite("--reusable")
	web2.says(exit.Misused, `conch join "$(cat invitation)"`, "--invitation-file")
	web2.says(exit.Misused, "conch join invitation", "--invitation-file invitation")
	web2.says(exit.Misused, "head -c 60 invitation | conch join -")
	web2.says(exit.False, "conch join --name web1 <invitation", "--name", "conch remove")
	web2.says(exit.Misused, "conch join --advertise 10.0.0.9 <invitation", "10.0.0.9")

	stop(t, web2.peer("join - --no-vote --admin 127.0.0.1:7430 <invitation"))
	peer := web2.peer("peer")
	peer.Await("127.0.0.1:7430")
	web1.says(0, "conch voters --json", `"want_voters": 5`, `"replace_after": 3600000000000`, `"no_vote": true`)
	web2.says(0, "conch join <invitation", "already a member")
	web3.run(0, "conch invite --new-cluster 10.0.0.3 10.0.0.4 >foreign")
	web2.says(exit.False, "conch join <foreign", "nothing was changed", "another")

	// This is a clone of web2's disk, on a machine with another address.
	web3.says(exit.False, "cp -a .conch/web2 clone; conch peer --dir clone", "10.0.0.2:7400")

	web2.run(0, "conch leave")
	peer.Exits(0)
	peer.Await("web2 has left its cluster")
	if said := peer.Printed(); strings.Contains(said, "drops") || strings.Contains(said, "no acknowledgement") || strings.Contains(said, "no more steps") {
		t.Errorf("the peer has not left calmly:\n%s", said)
	}
	web2.says(exit.Removed, "conch peer", "conch join")
	web2.says(exit.Removed, "conch peer --invitation-file invitation", "conch join")
	peer = web2.peer("join <invitation")
	web1.await("conch peers | grep -E '^web2 +up'")
	web1.run(0, "conch remove web2")
	peer.Exits(0)
}

// A machine that has lost its disk cannot start a second cluster where the first one still calls.
func TestInitAfterLostDisk(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	n := newNetwork(t, 3)
	n.cluster("--ttl 2s")[0].Kill()
	web1 := n.web(1)
	web1.says(exit.False, "rm -r .conch/web1; conch init --dir .conch/web1", "is calling this address", "conch join")
	web1.says(exit.Misused, "conch peer", "is not the state directory of a cluster member")
	n.web(2).awaitStatus("WARNING: voter web1 is down")
}

// Every machine runs the same line at every start, in any order.
func TestFoundingFile(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	n := newNetwork(t, 3)
	n.web(1).invite("--new-cluster 10.0.0.1 10.0.0.2 10.0.0.3")
	for _, line := range []string{"conch note set kept yes", "conch note get kept | grep yes"} {
		var peers []*child.Process
		for i := 3; i > 0; i-- {
			peers = append(peers, n.web(i).start("exec conch peer --invitation-file invitation --ttl 2s"))
		}
		for _, m := range n.machines {
			m.awaitStatus(healthy)
		}
		n.web(2).run(0, line)
		for _, p := range peers {
			stop(t, p)
		}
	}
}

// A pipeline ends its cluster, and starts over with the same file.
func TestFoundingFileServesOnce(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	m := newNetwork(t, 1).web(1)
	const join = "conch join --invitation-file invitation --no-start"
	const hosts = "--new-cluster 10.0.0.1 10.0.0.1:7402"

	// The second host only backs the first. It has the same name, so the cluster never admits it.
	witness := func(dir string) *child.Process {
		return m.start("exec " + join + " --name web1 --advertise 10.0.0.1:7402 --serve :7422 --dir " + dir)
	}
	m.invite(hosts)
	first := witness("first")
	m.run(exit.OK, join)
	_ = first.Cmd.Process.Kill() // It may have given up already.
	first.Wait()
	m.says(exit.OK, "conch leave --yes", "has ended", "conch invite --new-cluster")

	second := witness("second")
	m.says(exit.False, join, "10.0.0.1:7400 was one", "conch invite --new-cluster")
	second.Exits(exit.False)

	m.invite(hosts)
	witness("third")
	m.run(exit.OK, join)
}

// Trial peers on one machine pick free ports, and keep them. The first one needs to be told which
// of the machine's addresses to use.
func TestPeersOnOneMachine(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	m := newNetwork(t, 1).web(1)
	m.asRoot("ip addr add 10.1.0.1/24 dev eth0")
	m.says(exit.Misused, "conch init --name a --dir a", "10.0.0.1 (eth0), 10.1.0.1 (eth0)", "--advertise")
	first := m.start("exec script -qefc 'exec conch init --name a --dir a --ttl 2s' /dev/null")
	first.Await("Which one")
	fmt.Fprintln(first.In, "2")
	first.Await("a listens on 10.1.0.1:7400")
	first.Await("export CONCH_ADDR=unix:" + m.home() + "/a/conch.sock")

	join := "join " + printedInvitation(t, first) // An argument works, too.
	m.says(exit.False, "conch "+join, "--dir")
	b, c := m.start("exec conch "+join+" --name b --dir b"), m.start("exec conch "+join+" --name c --dir c")
	b.Await(" listens on ")
	c.Await(" listens on ")
	stop(t, b)
	m.peer("peer --dir b")
	m.await("conch status --addr unix:b/conch.sock | grep '" + healthy + "'")
	m.says(0, "conch peers --addr unix:c/conch.sock", ":7400", ":7401", ":7402")
}

// printedInvitation returns the invitation that conch init has printed to a terminal.
func printedInvitation(t *testing.T, init *child.Process) string {
	t.Helper()
	_, rest, found := strings.Cut(init.Printed(), "when it asks:")
	if !found {
		t.Fatalf("there is no invitation:\n%s", init.Printed())
	}
	return strings.Fields(rest)[0]
}

func TestFiftyJoinAtOnce(t *testing.T) {
	longtest.SkipUnlessDeep(t)
	n := newNetwork(t, 51)
	web1 := n.web(1)
	web1.peer("init")
	web1.invite("--reusable")
	start := time.Now()
	joinAll(n.machines[1:], "--wait 0")
	t.Logf("50 machines had joined after %s", since(start))
	for _, m := range n.machines {
		m.awaitStatus(healthy)
	}
	t.Logf("all were ready after %s", since(start))
	web1.run(0, `[ "$(conch voters | grep -c ^web)" = 51 ]`)
	n.web(51).run(0, "conch lock x -- true")
}
