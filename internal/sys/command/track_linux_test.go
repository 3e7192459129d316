package command

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// As under su -, the work has its own session and environment. It runs for two looks of the keeper.
func TestKeeperFindsSession(t *testing.T) {
	t.Parallel()
	r := startRun(t, nil, "env", "-i", mark(t), "setsid", "-fw", "sh", "-c", `sleep 1.2; (sleep 1000 & echo $!); echo $$; exec sleep 1000`)
	orphan, leader := r.pid(), r.pid()
	// A keeper that looks while the runner or the command is still dying finds the work without having noted it.
	// Among the runner's children, only the keeper leads a session.
	all := processes()
	keeper := all[slices.IndexFunc(all, func(p process) bool { return p.parent == r.Process.Pid && p.session == p.pid })].pid
	command := all[slices.IndexFunc(all, func(p process) bool { return p.pid == leader })].parent
	for _, pid := range []int{r.Process.Pid, keeper} { // A running runner would continue its keeper.
		_ = unix.Kill(pid, unix.SIGSTOP)
		eventually(t, "the process stops", func() bool { return state(pid) == 'T' })
	}
	r.signal(unix.SIGKILL)
	dies(t, command)
	eventually(t, "the runner has no children", func() bool {
		return !slices.ContainsFunc(processes(), func(p process) bool { return p.parent == r.Process.Pid })
	})
	_ = unix.Kill(keeper, unix.SIGCONT)
	dies(t, orphan)
	dies(t, leader)
}

// The runner dies before it has told the keeper the command's group. Only that group leads to a
// worker without the job's environment.
func TestKeeperInfersGroup(t *testing.T) {
	t.Parallel()
	r := startRun(t, []string{"COMMAND_STALL=yes"}, "bash", "-c", `sh -c 'echo $$; kill -STOP $$'`+startRelatives+"exec sleep 1000")
	r.warning() // Until it stalls, the runner would continue its keeper.
	gate := r.pid()
	p, _ := lookUp(gate)
	command := p.parent
	keeper := r.keeper(command)
	_ = unix.Kill(keeper, unix.SIGSTOP) // A running keeper could note the workers.
	eventually(t, "both stop", func() bool { return state(keeper) == 'T' && state(gate) == 'T' })
	_ = unix.Kill(gate, unix.SIGCONT)
	workers := r.relatives()
	for _, pid := range workers { // A process has no environment during its exec.
		eventually(t, "the worker sleeps", func() bool {
			worker, _ := lookUp(pid)
			return worker.name == "sleep" && state(pid) == 'S'
		})
	}
	r.signal(unix.SIGKILL)
	_ = r.Wait()
	r.ended = true
	dies(t, command)
	_ = unix.Kill(keeper, unix.SIGCONT)
	for _, pid := range workers {
		dies(t, pid)
	}
}

// A build server may give its client's environment to a worker. That worker leads to an unreported
// group only if the worker is an orphan beside the keeper.
func TestUnreportedGroupNeedsOrphan(t *testing.T) {
	t.Parallel()
	if !canAdopt() {
		t.Skip("without subreapers, the environment alone identifies a job")
	}
	out, in := pipe(t)
	worker := exec.CommandContext(t.Context(), "sh", "-c", `echo $$; kill -STOP $$`)
	worker.Stdout, worker.Env, worker.SysProcAttr = in, []string{jobEnv + "=" + t.Name()}, &syscall.SysProcAttr{Setsid: true}
	if err := worker.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = worker.Wait() })
	var pid int
	if _, err := fmt.Fscan(out, &pid); err != nil {
		t.Fatal(err)
	}
	for keepersParent, want := range map[int]bool{os.Getpid(): true, os.Getppid(): false} {
		j, seen := job{Runner: -1, Name: t.Name(), Session: pid, Starting: true}, new(tracker)
		var targets []process
		seen.killKnown(&j, true, func(list []process) { targets = append(targets, list...) })
		targets = append(targets, seen.survey(j, keepersParent)...)
		if got := slices.Contains(pids(targets), -pid); got != want {
			t.Errorf("the keeper kills the worker's group: %t, want %t", got, want)
		}
	}
}

func TestOwnGroups(t *testing.T) {
	const login, script, stranger, dead = 5, 9, 10, 12
	members := []process{
		{pid: 13, group: dead, session: login},
		{pid: 14, group: 14, session: login},
		{pid: 15, group: dead, session: login},
		{pid: 16, group: 16, session: 16},
		{pid: 17, group: script, session: login},
		{pid: 18, group: stranger, session: login},
		{pid: 19, group: 1, session: login}, // A signal to -1 would reach every process.
		{pid: 20, group: 0, session: login}, // The group is outside the PID namespace.
	}
	all := []process{{group: stranger, started: 99}, {group: dead, started: 100}}
	got := job{Session: login, RunnerGroup: script}.ownGroups(members, all, 100)
	if want := []int{dead, 14}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestMembers(t *testing.T) {
	const login, runner, self, early, late = 5, 10, 11, 100, 200
	p := func(pid, parent, session int, started uint64) process {
		return process{pid: pid, parent: parent, session: session, started: started}
	}
	keeper, su := p(self, runner, self, early), []process{p(20, 1, 20, early)}
	for name, c := range map[string]struct {
		known, all        []process
		ending, strangers bool
		want              []int
	}{
		"the runner lives":              {all: []process{keeper, p(12, runner, login, early), p(20, 12, 20, early), p(30, runner, 30, early)}, want: []int{12, 20, 30}},
		"the runner has other children": {all: []process{keeper, p(12, runner, login, early), p(20, 12, 20, early), p(30, runner, 30, early)}, strangers: true, want: []int{12, 20}},
		"the runner's number is reused": {all: []process{p(self, 1, self, early), p(30, runner, 30, late)}},
		"the runner's session":          {known: []process{p(13, 1, login, early)}, all: []process{p(13, 1, login, early), p(6, 1, login, early)}, want: []int{13}},
		"a new orphan in the session":   {known: su, all: []process{su[0], p(21, 1, 20, late), p(22, 21, 22, late), p(30, 1, 30, early)}, want: []int{20, 21, 22}},
		"the number is reused":          {known: su, all: []process{p(20, 1, 20, late), p(21, 20, 20, late)}},
		"reused by a daemon":            {known: su, all: []process{p(21, 1, 20, late)}},
		"reused between two kills":      {known: su, ending: true, all: []process{p(20, 1, 20, late), p(21, 20, 20, late)}},
		"a fork just before the kill":   {known: su, ending: true, all: []process{p(21, 1, 20, late)}, want: []int{21}},
		"reaped during the look":        {known: su, all: []process{p(20, 0, -1, early), p(30, 0, -1, early), p(31, 30, 30, early)}, want: []int{20}},
		"start times are unknown":       {known: []process{p(20, 1, 20, 0)}, all: []process{p(20, 1, 20, 0)}},
	} {
		seen := tracker{self: self, known: c.known, ending: c.ending}
		got := pids(seen.members(job{Runner: runner, Session: login, OnlyChild: !c.strangers}, c.all, func(p process) bool { return p.pid == 12 }))
		if slices.Sort(got); !slices.Equal(got, c.want) {
			t.Errorf("%s: the members are %v, want %v", name, got, c.want)
		}
	}
}

func TestJobHasItsGroup(t *testing.T) {
	if j := (job{Group: 7}); !j.has(process{group: 7}) || j.has(process{group: 8}) || (job{}).has(process{}) {
		t.Error("a process without an environment must belong to the job of its group, and to no other")
	}
}

// Before any survey, the keeper kills the group and what only a parent in the group leads to. It kills
// nothing if the group's number has been used again.
func TestKillKnown(t *testing.T) {
	t.Parallel()
	out, in := pipe(t)
	leader := exec.Command("sh", "-c", `(sh -c 'setsid sh -c "echo \$\$; exec sleep 1000" & wait' &); exec sleep 1000`)
	leader.Stdout, leader.Env, leader.SysProcAttr = in, append(os.Environ(), mark(t)), &syscall.SysProcAttr{Setsid: true}
	if err := leader.Start(); err != nil {
		t.Fatal(err)
	}
	var daemon int
	if _, err := fmt.Fscan(out, &daemon); err != nil {
		t.Fatal(err)
	}
	pid := leader.Process.Pid
	ours := job{Runner: -1, Group: pid, Session: pid, Started: startOf(pid)}
	earlier, elsewhere := ours, ours
	earlier.Started--
	elsewhere.Session++
	for _, j := range []job{earlier, elsewhere} {
		new(tracker).killKnown(&j, true, func(list []process) {
			if len(list) > 0 {
				t.Fatalf("the keeper of %+v kills the strangers %v", j, pids(list))
			}
		})
		if j.Group != 0 {
			t.Error("the survey would go by the number of the strangers' group")
		}
	}
	noted, _ := lookUp(pid)
	var killed []int
	(&tracker{known: []process{noted}}).killKnown(&ours, true, func(list []process) {
		for _, p := range list {
			killed = append(killed, p.pid)
			_ = unix.Kill(p.pid, unix.SIGKILL)
			dies(t, max(p.pid, -p.pid))
		}
	})
	if slices.Index(killed, pid) != 0 || !slices.Contains(killed, -pid) || !slices.Contains(killed, daemon) {
		t.Fatalf("the keeper kills %v, want the noted process %d, then its group and the process %d", killed, pid, daemon)
	}
	_ = leader.Wait()
}

// A runner can be stopped or killed at any time, so background work is never without a keeper.
func TestKeeperStaysForBackground(t *testing.T) {
	if _, err := os.Stat("/proc/thread-self/children"); err != nil {
		t.Skip("the kernel has no lists of children")
	}
	t.Parallel()
	r := startRun(t, nil, "sh", "-c", `setsid sleep 1000 & echo $!; echo $$; wait`)
	work, command := r.pid(), r.pid()
	keeper := r.keeper(command)
	_ = unix.Kill(command, unix.SIGKILL)
	if r.warning(); state(keeper) == 0 {
		t.Error("the keeper has ended with the command")
	}
	_ = unix.Kill(work, unix.SIGKILL)
	r.wait()
}

func TestDeadKeeperIsReplacedForBackground(t *testing.T) {
	t.Parallel()
	r := startRun(t, nil, "sh", "-c", `setsid sleep 1000 & echo $!; echo $$; wait`)
	work, command := r.pid(), r.pid()
	keeper := r.keeper(command)
	_ = unix.Kill(keeper, unix.SIGKILL)
	eventually(t, "the keeper is reaped", func() bool { return state(keeper) == 0 })
	_ = unix.Kill(command, unix.SIGKILL)
	r.warning()
	r.signal(unix.SIGKILL)
	dies(t, work)
}
