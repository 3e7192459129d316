//go:build unix && !aix && !solaris

package command

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// sessionPoll is how often StopLine looks at the processes. They are not our children, so no signal
// tells of their end.
const sessionPoll = 200 * time.Millisecond

// Terminate sends SIGTERM to one process.
func Terminate(p *os.Process) {
	_ = p.Signal(unix.SIGTERM) // It may have ended.
}

// KillGroup kills the group that a process leads.
func KillGroup(leader *os.Process) {
	_ = unix.Kill(-leader.Pid, unix.SIGKILL) // It may have ended.
}

// StopLine stops the session of a crontab's line by the rules of [Spec.StopTime]. It returns when
// the processes have ended, or have turned out to be unkillable.
func StopLine(shell *os.Process) {
	stopSession(shell.Pid, Spec{KillAfter: DefaultKillAfter, StopTime: LineStopTime})
}

// stopSession does what Command.Run does after SIGTERM, but has no hold to watch and no children to reap.
func stopSession(leader int, spec Spec) {
	spec.Warn = func(string) {}
	r := &runner{spec: spec, tree: sessionOf(leader), command: leader, group: leader, told: true, killed: make(map[int]bool)}
	r.pass(unix.SIGTERM)
	r.send(unix.SIGCONT) // A stopped process cannot handle SIGTERM.

	// The leader is one of the heirs, so hasEnded needs no other news of its end.
	r.exited = true
	for len(r.tree.survey()) > 0 && !r.saidStuck {
		now := time.Now()
		r.terminateSpared(now)
		r.endRest(now)
		time.Sleep(sessionPoll)
	}
}
