//go:build unix && !aix && !solaris

package command

import (
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// This file has the decisions about a job's processes, as pure functions over lists.

// process is one of the machine's processes. With a negative pid it stands for a whole group, as it
// always does on macOS and the BSDs.
type process struct {
	pid, parent, group, session int
	thread                      int    // a thread that lives, unless the process is dead
	started                     uint64 // in ticks since the boot; 0 if unknown
	handlers, blocked           uint64 // have bit n-1 for signal n
	name                        string
	stopped, dead               bool
	forked                      bool // It has not called exec since its fork.
	hidden                      bool // /proc does not show the process, so its name, start and handlers are unknown.
}

// identity distinguishes a process from later ones with the same number.
type identity struct {
	pid     int
	started uint64
}

func (p process) identity() identity { return identity{p.pid, p.started} }

func (p process) handles(s syscall.Signal) bool { return p.handlers>>(s-1)&1 != 0 }

func (p process) blocks(s syscall.Signal) bool { return p.blocked>>(s-1)&1 != 0 }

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
