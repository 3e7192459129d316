//go:build unix && !aix && !solaris

package command

import (
	"slices"
	"strings"
	"syscall"
)

// This file decides which processes get SIGTERM, SIGUSR1 and SIGUSR2, and when. All of its functions
// are pure. In every list of processes, parents come before their children.

// reaction is what a process is expected to do with a signal.
type reaction int

const (
	unhandled reaction = iota
	traps              // A shell runs its trap only after its foreground child has ended.
	manages            // A program with a handler decides when its children stop.
	forwards           // A wrapper sends the signal on to its children.
)

func isShell(program string) bool {
	name, _, _ := strings.Cut(strings.TrimPrefix(program, "bsd-"), "-") // as in bsd-csh and zsh-5.9
	return slices.Contains([]string{"sh", "ash", "dash", "bash", "ksh", "ksh93", "mksh", "yash", "zsh", "csh", "tcsh", "fish", "busybox"}, name)
}

// isWrapper reports whether a process of this name forwards SIGTERM. Only the name distinguishes a
// wrapper from a program that waits for its children without telling them.
func isWrapper(name string) bool {
	name, _, _ = strings.Cut(name, " ") // as in "npm run serve"
	return slices.Contains([]string{"timeout", "sudo", "runuser", "su", "make", "gmake", "npm", "tini", "dumb-init"}, name)
}

// hasMoved reports whether a command that shared its caller's group has made a group of its own for
// its work, as timeout does. Another runner also leaves the shared group, but its child stays there.
func hasMoved(job []process, command, shared int) bool {
	hasChildIn := func(group int) bool {
		return slices.ContainsFunc(job, func(p process) bool { return p.parent == command && p.group == group })
	}
	return command != shared && slices.ContainsFunc(job, func(p process) bool { return p.group == command }) &&
		(hasChildIn(command) || !hasChildIn(shared))
}

// audience is a job at one moment, with the reactions of its processes to one signal.
type audience struct {
	job       []process
	group     int // the command's; no other process gets the signal
	signal    syscall.Signal
	reactions map[int]reaction // of the group's processes, and of all shells
}

// newAudience classifies the processes of a job. Program returns the name of the file that a process
// runs, or "" if that is unknown. An unknown program may be a shell.
func newAudience(job []process, group int, s syscall.Signal, program func(process) string) audience {
	a := audience{job, group, s, make(map[int]reaction, len(job))}
	for _, p := range job {
		switch file := program(p); {
		case s == syscall.SIGTERM && p.group == group && isWrapper(p.name) && !isShell(file):
			a.reactions[p.pid] = forwards
		case file == "" || isShell(file):
			if p.handles(s) {
				a.reactions[p.pid] = traps
			}
		case p.group != group:
		case p.handles(s), p.blocks(s) && a.reactions[p.parent] == forwards: // as for sigwait or signalfd
			a.reactions[p.pid] = manages
		}
	}
	return a
}

// leftToWrapper reports whether a process gets the signal from its parent, and might notice a second one.
func (a audience) leftToWrapper(p process) bool {
	return a.reactions[p.parent] == forwards && (a.reactions[p.pid] == manages || a.reactions[p.pid] == forwards)
}

// recipients divides the group into the processes that get the signal now, and those that are spared:
// the workers of a program that manages them, and what is left to a wrapper. Only SIGTERM is kept from
// a worker that has a handler of its own. Too little is known about hidden processes and their
// descendants, so they are spared only along with others.
func (a audience) recipients() (direct, spared []process) {
	managed := make(map[int]bool) // processes whose children are workers
	hidden := identities(family(a.job, func(p process) bool { return p.hidden }))
	hasWorkers := false
	for _, p := range a.job {
		isWorker := managed[p.parent] && a.reactions[p.pid] != traps
		managed[p.pid] = isWorker || a.reactions[p.pid] == manages
		switch {
		case p.group != a.group:
		case isWorker && (a.signal == syscall.SIGTERM || !p.handles(a.signal)):
			spared, hasWorkers = append(spared, p), hasWorkers || !hidden[p.identity()]
		case a.leftToWrapper(p):
			spared = append(spared, p)
		default:
			direct = append(direct, p)
		}
	}
	// In a recursive make, only wrappers would be spared. One signal to the whole group is better
	// then, because no recipe can write to a target that make has already deleted.
	if !hasWorkers && !slices.ContainsFunc(family(a.job, a.leftToWrapper), a.mayNoticeRepeat) {
		return append(direct, spared...), nil
	}
	return direct, spared
}

// ownGroups returns the processes that have left the group, and whose parent dies of the signal without
// telling them. The usual one is timeout, which stays in the group only if it replaces the shell.
func (a audience) ownGroups(direct []process) (found []process) {
	signalled := pids(direct)
	for _, p := range a.job {
		parentDies := slices.Contains(signalled, p.parent) && a.reactions[p.parent] == unhandled
		if p.group != a.group && parentDies {
			found = append(found, p)
		}
	}
	return found
}

func (a audience) mayNoticeRepeat(p process) bool {
	return p.hidden || p.group != a.group || a.reactions[p.pid] == traps || a.reactions[p.pid] == manages
}

// termination is the record of a SIGTERM that was passed on. Each process gets that signal only once,
// because many programs abort at a second one.
type termination struct {
	sent   map[identity]bool
	spared map[identity]process // as they were at the stop
	idle   map[identity]bool    // spared programs that had a handler and no child
}

func newTermination(a audience, direct, spared []process) termination {
	t := termination{identities(direct), make(map[identity]process), make(map[identity]bool)}
	hasChild := make(map[int]bool)
	for _, p := range a.job {
		hasChild[p.parent] = true
	}
	for _, p := range spared {
		t.spared[p.identity()] = p
		t.idle[p.identity()] = a.reactions[p.pid] == manages && !hasChild[p.pid]
	}
	return t
}

// overdue returns the processes that get the delayed SIGTERM: those that were spared and may not
// have heard of the stop, and what they have started since. It omits the children of a program that
// was idle at the stop, because they are likely to be its clean-up.
func (t termination) overdue(now audience) (late []process) {
	withChildren := make(map[int]bool)
	for _, p := range now.job {
		before, wasSpared := t.spared[p.identity()]
		if !wasSpared && !withChildren[p.parent] || t.sent[p.identity()] || droppedHandler(before, p) {
			continue
		}
		withChildren[p.pid] = !t.idle[p.identity()]
		if p.group == now.group && !now.leftToWrapper(p) {
			late = append(late, p)
		}
	}
	return late
}

// droppedHandler reports whether a program has removed its handler for SIGTERM, as programs do that
// have had the signal and would abort at the next. A handler that was lost through exec does not count.
func droppedHandler(before, now process) bool {
	return before.handles(syscall.SIGTERM) && !now.handles(syscall.SIGTERM) && before.name == now.name && before.forked == now.forked
}

// untold returns the processes that have not had SIGTERM, from us or from a wrapper that still runs.
func (t termination) untold(now audience) []process {
	return slices.DeleteFunc(slices.Clone(now.job), func(p process) bool {
		before, wasSpared := t.spared[p.identity()]
		return p.pid > 0 && t.sent[p.identity()] || wasSpared && before.parent == p.parent && now.leftToWrapper(p)
	})
}
