package command

import (
	"slices"
	"strconv"
)

// tracker is a keeper's memory of the job. When the runner dies, its children get another parent.
// Nothing then connects the job with a process that has its own group and environment, as under
// su -, unless the keeper has seen that process or another one in its session.
type tracker struct {
	self    int       // the keeper
	known   []process // the job at the last look
	handles handles   // of the hidden ones among them
	ending  bool      // Looks follow each other at once, and the keeper kills what they find.
}

// note looks at the job while it runs.
func (t *tracker) note(j job) { t.update(j, descendants(t.roots(j))) }

func (t *tracker) roots(j job) []int { return append(pids(t.known), j.Runner) }

// update finds the job's members in a list of processes, and remembers them.
func (t *tracker) update(j job, all []process) {
	t.handles.dropEnded()
	t.known = t.members(j, all, j.has)
	t.handles.addHidden(t.known)
}

// killKnown kills the command's group, the known processes and their descendants, without a survey,
// which can outlast the lease on a large machine. Gone says that the runner is.
func (t *tracker) killKnown(j *job, gone bool, kill func([]process)) {
	if !gone && j.keepsOrphans() {
		kill([]process{{pid: -j.Group}})
	}
	t.note(*j) // In other cases, a parent may be the only link to its children.
	noted := t.known
	kill(living(slices.Clone(noted)))
	t.killGroup(j, gone, kill)
	t.known, t.ending = slices.Concat(noted, t.known), true // The survey needs the sessions of the dead, too.
	kill(j.hiddenGroups(t.known))
}

// killGroup kills the rest of the command's group: hidden processes, and young orphans with their
// descendants. It clears j.Group instead if that number has become somebody else's.
func (t *tracker) killGroup(j *job, gone bool, kill func([]process)) {
	group := groupMembers(j.Group)
	if j.Group == 0 || j.isOtherGroup(group) {
		j.Group = 0
		return
	}
	lived := slices.ContainsFunc(t.known, func(p process) bool { return !p.dead })
	t.known = slices.Concat(t.known, group)
	t.handles.addHidden(group)
	t.note(*j)
	// A job that has ended by itself must not be reported as killed.
	if found := living(slices.Clone(t.known)); gone || lived || len(found) > 0 {
		kill(append([]process{{pid: -j.Group}}, found...))
	}
}

// keepsOrphans reports whether the command runs as the leader of its group, under a runner whose
// orphans are all known to be the job's.
func (j job) keepsOrphans() bool {
	if !j.OnlyChild || !canAdopt() || !slices.Contains(childrenOf("/proc/"+strconv.Itoa(j.Runner)), j.Group) {
		return false
	}
	command, ok := lookUp(j.Group)
	return ok && !command.dead
}

// isOtherGroup reports whether the members of the group with the job's number show that the number
// was used again. It is a pure function.
func (j job) isOtherGroup(members []process) bool {
	return slices.ContainsFunc(members, func(p process) bool {
		return p.session != j.Session || p.pid == j.Group && startsDiffer(p.started, j.Started)
	})
}

// hiddenGroups returns the groups of hidden members, as far as the job has made these groups. Nothing
// else leads to the children of a hidden process. It is a pure function.
func (j job) hiddenGroups(members []process) (groups []process) {
	leaders := pids(members)
	for _, p := range members {
		if p.hidden && !p.dead && p.group > 1 && (p.session != j.Session || slices.Contains(leaders, p.group)) {
			groups = append(groups, process{pid: -p.group})
		}
	}
	return groups
}

// survey returns the living processes of a job that is being ended. Besides the members, these are
// the keeper's siblings that have the job's group or environment, and their descendants.
func (t *tracker) survey(j job, parent int) []process {
	all, anyParent := processesWithHidden(t.roots(j)...), !canAdopt()
	noted := t.known
	t.update(j, all)
	known := identities(t.known)
	found := family(all, func(p process) bool {
		return known[p.identity()] || (p.parent == parent || anyParent) && p.pid != t.self && j.has(p)
	})
	if j.Starting {
		found = append(found, t.unreported(j, slices.Concat(noted, found), all)...)
	}
	return append(j.hiddenGroups(t.known), living(found)...)
}

// unreported returns the members' groups that may be the command's, with their processes and descendants.
// It is needed if the runner was stopped or killed before it could report the command's group.
func (t *tracker) unreported(j job, members, all []process) (found []process) {
	// qemu-user makes up the start time in /proc/self/stat, but not that of a thread.
	keeper, _ := readStat("/proc/self/task/"+strconv.Itoa(t.self)+"/stat", make([]byte, statSize))
	for _, group := range j.ownGroups(members, all, keeper.started) {
		if alive := living(family(all, func(p process) bool { return p.group == group })); len(alive) > 0 {
			found = slices.Concat(found, []process{{pid: -group}}, alive)
		}
	}
	return found
}

// ownGroups returns the members' groups in the runner's session, except the runner's group and those
// with a process that is older than the keeper, which starts before the command. It is a pure function.
func (j job) ownGroups(members, all []process, keeperStarted uint64) (groups []int) {
	for _, p := range members {
		older := slices.ContainsFunc(all, func(q process) bool { return q.group == p.group && q.started < keeperStarted })
		foreign := p.group <= 1 || p.group == j.RunnerGroup || older
		if p.session == j.Session && !foreign {
			groups = append(groups, p.group)
		}
	}
	slices.Sort(groups)
	return slices.Compact(groups)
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
		_, hasHandle := t.handles[p.pid]
		return hasHandle || p.started != 0 && known[p.identity()] ||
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
