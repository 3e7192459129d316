package command

import (
	"os"
	"slices"
	"strconv"
)

// tracker is a keeper's memory of the job. When the runner dies, its children get another parent.
// Nothing then connects the job with a process that has its own group and environment, as under
// su -, unless the keeper has seen that process or another one in its session.
type tracker struct {
	self   int       // the keeper
	known  []process // the job at the last look
	ending bool      // Looks follow each other at once, and the keeper kills what they find.
}

// note looks at the job while it runs.
func (t *tracker) note(j job) {
	t.known = t.members(j, descendants(append(pids(t.known), j.Runner)), j.has)
}

// survey returns the living processes of a job that is being ended. Besides the members, these are
// the keeper's siblings that have the job's group or environment, and their descendants.
func (t *tracker) survey(j job, parent int) []process {
	all, anyParent := processes(), !canAdopt()
	t.known = t.members(j, all, j.has)
	t.ending = true
	known := identities(t.known)
	return living(family(all, func(p process) bool {
		return known[p.identity()] || (p.parent == parent || anyParent) && p.pid != t.self && j.has(p)
	}))
}

// members returns the processes that are certain to descend from the command. It is a pure function.
// Marked reports whether a process has the job's group or environment.
//
// No process can join a session, so one member proves that its whole session is the job's, unless
// that session is the runner's. A session's number alone proves nothing, because it can be used again.
func (t *tracker) members(j job, all []process, marked func(process) bool) []process {
	known := identities(t.known)
	runnerLives := slices.ContainsFunc(all, func(p process) bool { return p.pid == t.self && p.parent == j.Runner })
	proven := family(all, func(p process) bool {
		return p.started != 0 && known[p.identity()] ||
			runnerLives && p.parent == j.Runner && p.pid != t.self && (j.OnlyChild || marked(p))
	})
	sessions := make(map[int]bool)
	if t.ending { // A process may have forked just before the keeper killed it.
		for _, p := range t.known {
			sessions[p.session] = true
		}
		for _, p := range all {
			delete(sessions, p.pid) // A leader has to prove its session.
		}
	}
	for _, p := range proven {
		sessions[p.session] = true
	}
	delete(sessions, j.Session)
	delete(sessions, -1) // /proc shows this session for every process that is being reaped.
	isProven := identities(proven)
	return family(all, func(p process) bool { return isProven[p.identity()] || sessions[p.session] })
}

// descendants returns at least the given processes and their descendants. It reads all of /proc only
// if the kernel has no lists of children.
func descendants(queue []int) (found []process) {
	if _, err := os.Stat("/proc/thread-self/children"); err != nil {
		return processes()
	}
	seen, buf := make(map[int]bool), make([]byte, statSize)
	for ; len(queue) > 0; queue = queue[1:] {
		if seen[queue[0]] {
			continue
		}
		seen[queue[0]] = true
		dir := "/proc/" + strconv.Itoa(queue[0])
		if p, ok := readStat(dir+"/stat", buf); ok {
			found, queue = append(found, p.withThread(buf)), append(queue, childrenOf(dir)...)
		}
	}
	return found
}
