//go:build unix && !aix && !solaris

package command

import (
	"maps"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// termination tracks the latest SIGTERM that was passed on. Each process gets that signal only once,
// because many programs abort at a second one.
type termination struct {
	sent    map[identity]bool
	workers map[identity]bool // processes that get the signal later
	due     time.Time         // when they get it at the latest; zero if there are none
}

// pass passes a signal on to the command's group, except to workers: see recipients.
func (r *runner) pass(s syscall.Signal) {
	if r.groupGone || s != unix.SIGTERM && s != unix.SIGUSR1 && s != unix.SIGUSR2 {
		r.send(s)
		return
	}
	direct, workers := recipients(r.tree.survey(), r.group, s, process.program)
	if r.exited {
		direct, workers = append(direct, workers...), nil
	}
	if len(workers) == 0 {
		r.send(s) // No fork slips past a signal to the group.
	} else {
		for _, p := range direct {
			_ = unix.Kill(p.pid, s) // It may have ended just now.
		}
	}
	if s == unix.SIGTERM {
		r.term.sent, r.term.workers = identities(direct), identities(workers)
		if len(workers) > 0 && r.term.due.IsZero() {
			r.term.due = time.Now().Add(r.spec.KillAfter)
		}
	}
}

// terminateWorkers sends the SIGTERM that pass has put off, if it is due or the command has ended.
func (r *runner) terminateWorkers(now time.Time) {
	if r.term.due.IsZero() || now.Before(r.term.due) && !r.exited {
		return
	}
	r.term.due = time.Time{}
	if r.termed || r.result.TimedOut { // Every process has had SIGTERM for that.
		return
	}
	workers := family(r.tree.survey(), func(p process) bool { return r.term.workers[p.identity()] })
	r.terminate(slices.DeleteFunc(workers, func(p process) bool { return p.group != r.group }))
}

// terminateRest sends SIGTERM to all processes of the job that have not had it.
func (r *runner) terminateRest() {
	left := r.tree.survey()
	if slices.ContainsFunc(left, func(p process) bool { return p.pid > 0 && r.term.sent[p.identity()] }) {
		r.terminate(left)
	} else {
		r.sendAll(unix.SIGTERM)
	}
}

func (r *runner) terminate(list []process) {
	for _, p := range list {
		if !r.term.sent[p.identity()] {
			_ = unix.Kill(p.pid, unix.SIGTERM) // It may have ended just now.
		}
	}
	maps.Copy(r.term.sent, identities(list))
}
