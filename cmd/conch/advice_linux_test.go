package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/holdkind"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// An operator pastes the commands that Conch prints about a job in trouble. No two runs overlap, and the
// job succeeds in the end. Reservations last for longer than the test may wait.
func TestFollowingTheAdvice(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	holdkind.Each(t, func(t *testing.T, kind holdkind.Kind) {
		t.Parallel()
		// The lists only point to the command that has the advice.
		const followPointer = `eval "$(conch %s | sed -n 's/^To see what to do: //p')"`
		sources := map[string]string{"why": "conch why report", "jobs": fmt.Sprintf(followPointer, "jobs"), "status": fmt.Sprintf(followPointer, "status")}
		for name, source := range sources {
			for holder, alive := range map[string]bool{"live": true, "dead": false} {
				t.Run(name+"/"+holder, func(t *testing.T) {
					t.Parallel()
					followAdvice(newNetwork(t, 1).web(1), kind, source, alive)
				})
			}
		}
	})
}

// The work has a lock of the kernel, so a second holder fails. The first holder is slow to stop:
// after SIGTERM, it works until its input ends.
const (
	stuckWork = `sh -c 'exec 9>work; flock 9; slow() { trap "" TERM; echo stopping; exec cat; }; trap slow TERM; echo in; read line'`
	nextWork  = "flock --nonblock work true"
)

func followAdvice(m *machine, kind holdkind.Kind, source string, alive bool) {
	// A live holder needs time to stop. The lease of a dead one outlasts exit.AnswerTime.
	m.peer("init --local --ttl " + map[bool]string{true: "1m", false: "12s"}[alive])
	flags := map[holdkind.Kind]string{holdkind.Lease: "--lease 1h", holdkind.Step: "--owner o"}[kind]
	if kind == holdkind.Step {
		m.run(0, "conch acquire report --for 1h --owner o")
	}
	holder := m.start("exec conch lock report --every 1s --kill-after 10m " + flags + " -- " + stuckWork)
	holder.Expect("in")
	m.await("conch jobs | grep -e hung -e overdue")
	if !alive {
		_ = holder.Process.Kill()
		_ = holder.In.Close()
		m.await(nextWork)
		if kind == holdkind.Lease { // A long lease shows no sign of the death at first.
			m.await("conch jobs | grep 'probably dead'")
		} else {
			m.await("conch jobs | grep failed")
		}
	}
	next := m.start("exec conch lock report -- " + nextWork)
	if alive || kind != holdkind.Plain {
		m.await("conch why report | grep ^waiting")
		endHold(m, kind, source, holder, alive)
	}
	next.Exits(0)

	m.await("conch jobs | grep failed")
	m.run(0, strings.Replace(m.offers(source)[0], "COMMAND", nextWork, 1))
	m.says(0, "conch jobs --json", `"failing": false`)
}

// endHold runs the first command that a source offers, and goes on as its output says.
func endHold(m *machine, kind holdkind.Kind, source string, holder *child.Process, alive bool) {
	first := m.offers(source)[0]
	if first == "conch why report" { // A job's advice does not end a reservation whose owner has just been seen.
		first = m.offers(first)[0]
	}
	if !alive && kind == holdkind.Lease { // Nobody would hear of a forced unlock, so one command has to do.
		m.says(0, first, "The lock is free")
		endsNoLaterHold(m, first)
		return
	}

	if strings.Contains(first, "--now") {
		m.t.Errorf("%s comes first", first)
	}
	further := m.offers(first)
	pasted := []string{first}
	if alive {
		if kind != holdkind.Plain && further[0] != "conch why report" {
			m.t.Errorf("beside a live holder, the next step is %s", further[0])
		}
		holder.Await("stopping")
		m.run(exit.NotAcquired, "conch lock report --wait 1s -- true")
		_ = holder.In.Close()
		holder.Exits(exit.Lost)
	}
	switch {
	case !alive:
		m.await(source + " | grep -e --now")
		pasted = append(pasted, m.offers(source)[0])
		m.says(0, pasted[1], "The lock is free")
	case kind == holdkind.Step: // The pipeline cleans up after its failed step.
		m.run(0, "conch release report --owner o")
	}
	endsNoLaterHold(m, pasted...)
}

// endsNoLaterHold repeats commands that have ended a hold.
func endsNoLaterHold(m *machine, pasted ...string) {
	m.run(0, "conch acquire report --for 1h --owner later")
	for _, stale := range pasted {
		m.says(exit.False, stale, "token")
	}
	m.run(0, "conch renew report --for 1h --owner later; conch release report --owner later")
}

// offer matches the words that lead to a command, and the command.
var offer = regexp.MustCompile(`(?m)([^.\n]*):\s+(conch .*?)(?:\. |$)`)

// offers runs a line, and returns the commands that it prints about the lock. At most one ends a hold.
func (m *machine) offers(line string) (commands []string) {
	m.t.Helper()
	said := m.run(0, line)
	forced := strings.HasPrefix(line, "conch unlock")
	for _, match := range offer.FindAllStringSubmatch(said, -1) {
		condition, command := match[1], match[2]
		ends := strings.Contains(command, "conch unlock")
		if ends && !strings.Contains(command, " --token ") {
			m.t.Errorf("%s can hit a later holder", command)
		}
		if strings.Contains(command, "--now") && !strings.Contains(condition, "work has stopped") {
			m.t.Errorf("--now comes without its condition:\n%s", said)
		}
		commands = append(commands, command)
	}
	if strings.Count(said, "conch unlock") > 1 {
		m.t.Errorf("%s offers several unlocks:\n%s", line, said)
	}
	if len(commands) == 0 && (!forced || strings.Contains(said, "reservation")) {
		m.t.Fatalf("%s offers no command:\n%s", line, said)
	}
	return commands
}

func TestAdviceOfOtherCommands(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	m := newNetwork(t, 1).web(1)
	m.peer("init --local")
	m.says(0, "conch acquire x --for 1h; conch unlock x --force --now --reason test", "warning: the owner took or renewed", "The lock is free")

	for i, line := range []string{"! conch ask %s", "! conch jobs pause %s --new --wait 2s"} {
		name := fmt.Sprint("reserved", i)
		m.run(0, "conch acquire --for 1h "+name)
		m.says(0, m.offers(fmt.Sprintf(line, name))[0], "ending the reservation")
	}

	const program = "conch hold own --every month --attempts 1"
	failing := m.start("exec " + program)
	failing.Await(`"acquired"`)
	_ = failing.In.Close()
	failing.Wait()
	m.await("conch jobs own | grep failed")
	m.run(0, m.offers("conch jobs own")[0])
	m.says(0, "echo done | "+program+"; conch jobs own --check", `"acquired"`)
}

// No command offers a forced unlock for the run of a program that takes its lock itself.
func TestAdviceForALibrary(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	m := newNetwork(t, 1).web(1)
	m.peer("init --local")
	m.start("exec conch hold own --once k --lease 1h").Await(`"acquired"`)
	for _, line := range []string{"conch why own", "! conch jobs pause own --wait 3s", "conch jobs own"} {
		if said := m.run(0, line); !strings.Contains(said, "end the job's process on ") || strings.Contains(said, "conch unlock") {
			t.Errorf("%s: %s", line, said)
		}
	}
	m.says(0, "conch unlock own --force --reason test", "warning: a forced unlock stops no thread")
}
