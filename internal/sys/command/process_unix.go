//go:build unix && !aix && !solaris

package command

import (
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// This file has the decisions about a job's processes, as pure functions over lists.

// process is one of the machine's processes. On macOS and the BSDs it stands for a whole group, and
// its pid is negative.
type process struct {
	pid, parent, group, session int
	thread                      int    // a thread that lives, unless the process is dead
	started                     uint64 // in ticks since the boot; 0 if unknown
	handlers                    uint64 // has bit n-1 for signal n
	name                        string
	stopped, dead               bool
	forked                      bool // It has not called exec since its fork.
}

// identity distinguishes a process from later ones with the same number.
type identity struct {
	pid     int
	started uint64
}

func (p process) identity() identity { return identity{p.pid, p.started} }

func (p process) handles(s syscall.Signal) bool { return p.handlers>>(s-1)&1 != 0 }

func identities(list []process) map[identity]bool {
	set := make(map[identity]bool, len(list))
	for _, p := range list {
		set[p.identity()] = true
	}
	return set
}

// family returns the roots and then their descendants, including zombies.
func family(all []process, isRoot func(process) bool) (found []process) {
	children := make(map[int][]process, len(all))
	for _, p := range all {
		if isRoot(p) {
			found = append(found, p)
		} else {
			children[p.parent] = append(children[p.parent], p)
		}
	}
	for i := 0; i < len(found); i++ {
		found = append(found, children[found[i].pid]...)
		delete(children, found[i].pid)
	}
	return found
}

// isAgent reports whether a program keeps keys for others. Such a program does none of the
// command's work, and never ends by itself. Only the name distinguishes it from background work.
func isAgent(name string) bool {
	return slices.Contains([]string{"gpg-agent", "dirmngr", "keyboxd", "scdaemon", "ssh-agent"}, name)
}

// onlyKeepsKeys reports whether a process is an agent for good. In "ssh-agent work", the first
// process forks the agent and then becomes the work. gpg-agent can do the same.
func (p process) onlyKeepsKeys() bool {
	return isAgent(p.name) && (p.forked || p.name != "ssh-agent" && p.name != "gpg-agent")
}

// awaited returns those of the job's processes that keep the run from ending.
func (s Spec) awaited(job []process) []process {
	program := s.Args[0]
	if line := strings.Join(s.Args, " "); s.Shell && !strings.ContainsAny(line, ";&|\n") {
		program, _, _ = strings.Cut(strings.TrimPrefix(strings.TrimSpace(line), "exec "), " ")
	} else if s.Shell {
		program = "sh"
	}
	if isAgent(filepath.Base(program)) {
		return job
	}
	return slices.DeleteFunc(slices.Clone(job), process.onlyKeepsKeys)
}

// mayBeShell reports whether a program is a shell, or is unknown.
func mayBeShell(program string) bool {
	name, _, _ := strings.Cut(strings.TrimPrefix(program, "bsd-"), "-") // as in bsd-csh and zsh-5.9
	return name == "" || slices.Contains([]string{"sh", "ash", "dash", "bash", "ksh", "ksh93", "mksh", "yash", "zsh", "csh", "tcsh", "fish", "busybox"}, name)
}

// recipients divides a process group into those that get SIGTERM, SIGUSR1 or SIGUSR2 now, and the
// workers of a program that handles the signal, which is left to tell them. A shell is no such
// program, because its trap waits for its foreground child. Only SIGTERM is kept from a worker that
// has a handler of its own.
//
// In job, parents come before their children.
func recipients(job []process, group int, s syscall.Signal, program func(process) string) (direct, workers []process) {
	managed := make(map[int]bool) // processes whose children are workers
	for _, p := range job {
		traps := p.handles(s) && mayBeShell(program(p))
		managed[p.pid] = !traps && (managed[p.parent] || p.handles(s) && p.group == group)
		switch {
		case p.group != group:
		case managed[p.parent] && !traps && (s == syscall.SIGTERM || !p.handles(s)):
			workers = append(workers, p)
		default:
			direct = append(direct, p)
		}
	}
	return direct, workers
}
