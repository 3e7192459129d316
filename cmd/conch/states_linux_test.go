package main

import (
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// In these tests, web1 has a cluster that lives, and web2 is the machine in trouble.
const (
	atWeb1     = "CONCH_ADDR=unix:living/conch.sock conch "
	joinWeb1   = "conch join --invitation-file invitation --no-vote" // With a vote, its lost disk would cost web1 the majority.
	joinedWeb1 = joinWeb1 + " --no-start; "
	web2Keys   = " .conch/web2/member.json"
	// unsummed makes the keys those of an earlier release.
	unsummed = `sed -i -z -E 's/,\s*"(machine|checksum)": "\w*"//g'` + web2Keys + "; "
	breakKey = `sed -i -E '/"key"/ { s/("key": ".{10})A/\1B/; t; s/("key": ".{10})./\1A/ }'` + web2Keys
)

func livingCluster(t *testing.T) (web1, web2 *machine) {
	t.Helper()
	longtest.Skip(t)
	t.Parallel()
	n := newNetwork(t, 2)
	n.web(1).peer("init --dir living --ttl 2s")
	n.web(1).run(0, atWeb1+"invite --reusable >invitation")
	return n.web(1), n.web(2)
}

// advised matches the commands that a message tells the user to run.
var advised = regexp.MustCompile(`(?:run|with) (conch (?:init|join|leave|peer)\b|ln -s \S+ \S+)`)

// question matches what only a person can decide: whether to lose something, and which cluster is wanted.
var question = regexp.MustCompile(`with --yes|to start a cluster, or conch join`)

// attempt runs a command until it ends, or until its peer is ready. It returns what the command has said.
func (m *machine) attempt(line string) (*child.Process, string) {
	m.t.Helper()
	p := m.start("exec " + strings.Replace(line, "conch join", joinWeb1, 1) + " </dev/null")
	conchtest.Wait(m.t, line, func() bool { return p.Ended() || strings.Contains(p.Printed(), " listens on ") && m.works() })
	return p, strings.Join(strings.Fields(p.Printed()), " ")
}

func (m *machine) works() bool { return m.start("conch status").Wait() == exit.OK }

// obey runs a command, and then what the messages advise. It returns the peers that the machine lists
// once it works, or "" if the advice has led to a question.
func (m *machine) obey(first string) string {
	m.t.Helper()
	const steps = 3
	var story []string
	for line := first; len(story) <= steps; {
		p, said := m.attempt(line)
		story = append(story, "$ "+line+"\n"+said)
		if !p.Ended() {
			defer stop(m.t, p)
		}
		next := advised.FindStringSubmatch(said)
		switch {
		case !p.Ended() || m.works():
			m.await("conch lock x -- true")
			return m.run(0, "conch voters")
		case question.MatchString(said):
			return ""
		case strings.HasPrefix(line, "ln "):
			line = first
		case next == nil:
			m.t.Fatalf("the advice ends:\n%s", strings.Join(story, "\n"))
		default:
			line = next[1]
		}
	}
	m.t.Fatalf("the advice takes more than %d steps:\n%s", steps, strings.Join(story, "\n"))
	return ""
}

// From every state, the advice of every command leads to a working member or to a question. It founds
// no second cluster, and bad input changes nothing.
func TestAdviceWorks(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	const removed = joinedWeb1 + atWeb1 + "remove web2; "
	// A machine that has not finished joining has used no incarnation of the present version.
	const neverRan = joinedWeb1 + atWeb1 + "invite >/dev/null; "
	// This state is made only once: after a join, web1 calls the address, and conch init ends before it is killed.
	const killedInit = "conch init >said & until grep -q Checking said; do sleep 0.05; done; kill -9 $!; wait; mv .conch founding;"
	for name, state := range map[string]struct {
		make     string
		running  bool
		alone    bool // Its cluster is not that of web1.
		mayFound bool // It belongs to no cluster, so conch init is its user's choice.
	}{
		"new":                 {make: "true", mayFound: true},
		"founding":            {make: "test -d founding || { " + killedInit + " }; cp -a founding .conch", alone: true},
		"joining":             {make: neverRan + unsummed + "rm .conch/web2/state.db; sed -i s/joined/joining/" + web2Keys},
		"member":              {make: joinedWeb1},
		"running member":      {make: joinedWeb1, running: true},
		"only member":         {make: "conch init --no-start", alone: true},
		"running only member": {make: "conch init --no-start", alone: true, running: true},
		"removed while off":   {make: removed},
		"removed":             {make: removed + "conch peer </dev/null", mayFound: true},
		"damaged":             {make: joinedWeb1 + breakKey},
		"damaged, unsummed":   {make: joinedWeb1 + unsummed + breakKey},
		"without its keys":    {make: joinedWeb1 + "rm" + web2Keys},
		"without its state":   {make: joinedWeb1 + "rm .conch/web2/state.db"},
		"renamed":             {make: joinedWeb1 + "mv .conch/web2 .conch/old"},
		"renamed, unsummed":   {make: joinedWeb1 + unsummed + "mv .conch/web2 .conch/old"},
	} {
		t.Run(name, func(t *testing.T) {
			_, web2 := livingCluster(t)
			for _, line := range []string{"conch init", "conch join", "conch leave", "conch peer", "conch status", "conch lock x -- true"} {
				web2.run(0, "rm -rf .conch; "+state.make)
				const sums = "find .conch -type f -exec cksum {} + 2>/dev/null | sort"
				before := web2.run(0, sums)
				web2.run(0, "for bad in 'init --voters 4' 'join conch-invite-short' 'leave --force' 'peer --ttl 0x'; do if conch $bad; then exit 1; fi; done")
				if after := web2.run(0, sums); after != before {
					t.Errorf("bad input has changed\n%sinto\n%s", before, after)
				}
				var peer *child.Process
				if state.running {
					peer = web2.peer("peer")
					web2.await("conch status")
				}
				members := web2.obey(line)
				if members != "" && !strings.Contains(members, "web1") && !state.alone && (!state.mayFound || line != "conch init") {
					t.Errorf("%s has led to a second cluster:\n%s", line, members)
				}
				if peer != nil {
					_ = peer.Process.Signal(syscall.SIGTERM) // It may have left.
					peer.Exits(exit.OK)
				}
			}
		})
	}
}

// The only member is asked before its cluster ends, and can then join another one.
func TestOnlyMemberLeaves(t *testing.T) {
	_, web2 := livingCluster(t)
	peer := web2.peer("init")
	web2.says(exit.False, joinWeb1, "conch leave")
	web2.says(exit.False, "conch leave", "notes and job records are lost", "--yes")
	web2.says(exit.False, "echo yes | conch leave", "--yes")
	web2.says(exit.False, "echo no | script -qec 'conch leave' /dev/null", "nothing was changed")
	web2.await("conch status")
	web2.says(exit.OK, "echo yes | script -qec 'conch leave' /dev/null", "has ended")
	peer.Exits(exit.OK)
	web2.says(exit.NoPeer, "conch lock x -- true", "was removed", "conch join")
	stop(t, web2.peer("join <invitation"))
}

func TestForcedLeave(t *testing.T) {
	web1, web2 := livingCluster(t)
	web2.run(0, joinedWeb1)
	web2.says(exit.NoPeer, "conch leave", "conch peer", "--force")
	web2.says(exit.OK, "conch leave --force --yes", "loses its keys", "conch remove web2")
	web2.run(0, "test -f"+web2Keys+" && ! grep authorities"+web2Keys)
	web1.run(0, atWeb1+"remove web2")

	// A voter and a damaged member are not told of --force.
	peer := web2.peer("join <invitation")
	web1.run(0, atWeb1+"voters add web2")
	web2.await("conch voters | grep -E '^web2 +voter'")
	stop(t, peer)
	for _, line := range []string{"conch leave", breakKey + "; conch leave"} {
		if said := web2.run(exit.NoPeer, line); strings.Contains(said, "--force") {
			t.Errorf("%s says: %s", line, said)
		}
	}
	web2.says(exit.NoPeer, "conch leave --force", "no majority", "--yes")
}

func TestClientBeforeInitAndNewHostName(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	web1 := newNetwork(t, 1).web(1)
	waiting := web1.start("exec conch lock x --wait 5m -- true")
	web1.says(exit.NoPeer, "conch lock x --wait 1s -- true", "conch init") // The first client has tried by now.
	web1.peer("init")
	waiting.Exits(exit.OK)
	if _, err := os.Stat("/etc/machine-id"); err != nil {
		t.Skip("without a machine ID, the state is only named")
	}
	web1.asRoot("hostname web1.example.test")
	web1.run(exit.OK, "conch lock y -- true")
	web1.says(exit.False, "conch init", "already the member web1")
}

// All local clusters have the same name and address, so those do not identify a directory.
func TestLeaveGuessesNoDirectory(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	web1 := newNetwork(t, 1).web(1)
	web1.run(exit.OK, "conch init --local --no-start")
	other := web1.peer("init --local --dir other --socket other.sock")
	web1.says(exit.Misused, "conch leave --yes --addr unix:other.sock", "--dir DIR")
	web1.says(exit.OK, "conch leave --yes --addr unix:other.sock --dir other", "has ended")
	other.Exits(exit.OK)
	web1.run(exit.OK, "grep -q authorities .conch/web1/member.json")
}
