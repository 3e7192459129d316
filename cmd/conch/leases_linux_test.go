package main

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// recipe returns a block of docs/leases.md.
func recipe(t *testing.T, name string) string {
	t.Helper()
	page, err := os.ReadFile("../../docs/leases.md")
	_, rest, found := strings.Cut(string(page), "<!-- recipe "+name+" -->\n```\n")
	if !found {
		t.Fatalf("the manual has no recipe %s: %v", name, err)
	}
	block, _, _ := strings.Cut(rest, "```")
	return block
}

func TestRecipesOfDetachedLocks(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	n := newNetwork(t, 3)
	peers, web1, web2 := n.cluster(""), n.web(1), n.web(2)
	web1.run(0, `for s in migrate restart; do printf '#!/bin/sh\necho $0 >>steps' >$s.sh; chmod +x $s.sh; done`)
	lines := slices.Collect(strings.Lines(recipe(t, "pipeline")))
	for i, line := range lines {
		if n.web(i%3+1).run(0, line); i < len(lines)-1 {
			web1.says(exit.NotAcquired, "conch lock deploy --try -- true", "build-17")
		}
	}
	web2.says(0, "conch lock deploy --try -- cat steps", "./migrate.sh\n./restart.sh\n")

	reboot := `systemctl() { echo "$1s"; }; ` + recipe(t, "reboot")
	web1.says(0, reboot, "reboots")
	second := web2.start(reboot)
	stop(t, peers[0])
	n.web(3).says(0, recipe(t, "boot"), "nothing was changed")
	web1.peer("peer")
	if web1.awaitStatus(healthy); second.Out.Len() > 0 {
		t.Fatalf("two machines reboot: %s", second.Printed())
	}
	web1.run(0, recipe(t, "boot"))
	second.Expect("web2", "web2 can stop: the others can grant locks without it", "reboots")
	web1.says(exit.False, strings.Replace(reboot, "--wait 2h", "--wait 1s", 1), "by web2")
	web2.run(0, recipe(t, "boot"))

	peers[2].Kill()
	web1.awaitStatus("web3 is down")
	web1.says(exit.False, reboot, "cannot spare web1", "web3 is down")
	web2.run(0, "conch lock reboot --wait 1m -- true")
	n.web(3).run(exit.NoPeer, "conch status --can-stop")
	peers[1].Kill()
	web1.await("! conch status")
	web1.says(exit.Unknown, "conch status --can-stop --json", `"unknown": true`, "cannot tell")
}

func TestRecipeOfStepsThatSurvive(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	m := newNetwork(t, 1).web(1)
	peer := m.peer("init --local --ttl 2s")
	m.says(exit.Misused, "conch lock deploy --owner build-17 --lease 5m -- true", "#steps-that-survive-an-outage")
	m.run(0, `printf '#!/bin/sh\necho in; exec cat' >migrate.sh; chmod +x migrate.sh`)
	line := recipe(t, "step")
	m.run(0, "conch acquire deploy --for 30m --owner build-17")
	step, plain := m.start("exec "+line), m.start("exec conch lock plain -- ./migrate.sh")
	step.Expect("in")
	plain.Expect("in")
	peer.Kill()
	plain.Exits(exit.Lost)
	m.peer("init --local")

	m.run(0, "conch release deploy --owner build-17 && conch acquire deploy --for 30m --owner build-18")
	next := m.start("exec " + strings.ReplaceAll(line, "build-17", "build-18"))
	m.await("conch why deploy-step | grep -q waiting")
	if next.Out.Len() > 0 {
		t.Fatalf("two steps run: %s", next.Printed())
	}
	step.Finish()
	next.Expect("in")
	next.Finish()
	m.run(exit.Lost, line)
}

// lastResort runs a forced unlock of a silent owner's lock, and looks again as advised until Conch offers
// --now. It returns that command.
func (m *machine) lastResort(unlock string) string {
	m.t.Helper()
	said := m.run(0, unlock)
	if _, look, waits := strings.Cut(said, "look again: "); waits {
		look, _, _ = strings.Cut(look, "\n")
		look += " | grep -e --now"
		m.await(look)
		said = m.run(0, look)
	}
	_, command, _ := strings.Cut(said, "has stopped: ")
	command, _, _ = strings.Cut(command, "\n")
	return command
}

func TestReservationsInALocalCluster(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	m := newNetwork(t, 1).web(1)
	peer := m.peer("init --local")
	m.says(exit.Misused, "conch lock x --lease 19s -E 0 -- true", "at least 20s")
	m.says(0, "conch lock x --lease 5m --try -- conch note set x kept; conch note get x", "kept")
	m.says(0, "echo done | conch hold job --lease 5m --once k; echo | conch hold job --lease 5m --once k", `"acquired"`, `"done"`)
	m.says(exit.NotAcquired, "conch lock x --lease 5m -- conch acquire x --for 1h", "wait for itself")
	m.says(exit.False, "conch acquire x --for 1h >/dev/full", "no space")

	m.run(0, "conch acquire x --for 1h --try >owner")
	m.run(0, `conch lock x --owner $(cat owner) -c 'conch renew x --for 2h --owner $(cat owner) && conch why x --json >seen'`)
	m.run(exit.False, "grep -r -F -f owner seen .conch")
	m.says(exit.Lost, "conch lock x --owner other -- true", "no reservation")
	advice := m.lastResort("conch unlock --force x --reason 'it is gone'")
	m.says(exit.Lost, "conch renew x --for 1h --owner $(cat owner)", "it is gone")
	m.says(0, advice+"; conch lock x --try -- true", "The lock is free.")

	m.run(0, "conch acquire --for 1h --owner o -- -x")
	_, advice, _ = strings.Cut(m.run(0, "conch jobs pause --new --no-wait -- -x 2>/dev/null"), "To resume it: ")
	m.says(0, advice, "no longer paused")
	m.says(0, "conch lock ' -x' --owner o --once first -- true; conch jobs ' -x' --runs", "succeeded")
	m.says(0, m.lastResort("conch unlock --force --reason test -- -x"), "The lock is free.")

	hold := m.start("exec conch hold h --lease 1h --max-time 1ms")
	hold.Await(`"lost"`)
	m.run(exit.NotAcquired, "conch lock h --wait 2s -- true") // The program is slow to stop.
	_ = hold.In.Close()
	hold.Exits(exit.TimedOut)
	m.run(0, "conch lock h --try -- true")

	forced, plain := m.start("exec conch lock y -c 'echo in; exec cat'"), m.start("exec conch lock z -c 'echo in; exec cat'")
	forced.Expect("in")
	plain.Expect("in")
	m.run(0, "conch unlock --force y --reason test")
	forced.Exits(exit.Lost)
	peer.Kill()
	if plain.Exits(exit.Lost); !strings.Contains(plain.Printed(), "--lease") || strings.Contains(forced.Printed(), "--lease") {
		t.Errorf("only the first message should name --lease:\n%s%s", plain.Printed(), forced.Printed())
	}
}

// outages begin at web3, where a job runs, and return the function that ends them.
func outages() map[string]func(n *network, peers []*child.Process) (end func()) {
	return map[string]func(*network, []*child.Process) func(){
		"cut": func(n *network, _ []*child.Process) func() {
			n.hub.asRoot("ip link set web3 nomaster")
			return func() { n.hub.asRoot("ip link set web3 master hub") }
		},
		"frozen": func(n *network, _ []*child.Process) func() {
			// All of Conch's processes there stand still. To stop the command would look like Ctrl-Z.
			const signal = `for p in /proc/[0-9]*; do if [ $p/ns/net -ef /proc/$2/ns/net -a $p/exe -ef "$3/bin/conch" ]; then kill -$1 ${p#/proc/}; fi; done`
			n.hub.asRoot("ip link set web3 nomaster;"+signal, "STOP", n.web(3).pid, n.dir)
			return func() { n.hub.asRoot("ip link set web3 master hub;"+signal, "CONT", n.web(3).pid, n.dir) }
		},
		"dead": func(n *network, peers []*child.Process) func() {
			for _, p := range peers[:3] {
				p.Kill()
			}
			return func() {
				for _, m := range n.machines[:3] {
					m.peer("peer")
				}
			}
		},
	}
}

// With the default TTL, a job keeps its lock through four minutes of an outage, and runs once.
func TestLeaseRidesOutFourMinutes(t *testing.T) {
	if !longtest.Deep() {
		t.Skip("it takes five minutes; internal/peer/gate tests the same in virtual time")
	}
	t.Parallel()
	for name, outage := range outages() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newNetwork(t, 4)
			peers, spare := n.cluster(""), n.web(4)
			const line = `exec conch lock export --once today --lease 5m -c 'echo $CONCH_TOKEN; exec cat'`
			job, plain := n.web(3).start(line), n.web(3).start("exec conch lock plain -c 'echo in; exec cat'")
			token := job.Line()
			plain.Expect("in")
			second := spare.start(line)

			end := outage(n, peers)
			if name != "dead" {
				spare.run(0, "conch lock plain --wait 10s -- true")
			}
			for range 8 {
				spare.run(exit.NotAcquired, "conch lock export --wait 30s -- true")
			}
			end()
			for range 3 { // This outlasts the lease that the job had before the outage.
				spare.run(exit.NotAcquired, "conch lock export --wait 25s -- true")
			}
			spare.says(0, "conch why export", token)
			job.Finish()
			if second.Exits(0); second.Out.Len() > 0 {
				t.Errorf("the job has run twice: %s", second.Printed())
			}
			spare.says(0, "conch jobs export --check")
			t.Log(job.Printed())
		})
	}
}
