package command

import (
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/system"
)

// roleManager stands in for gunicorn. It handles signals, and its worker does not. It prints the
// worker's number and then each signal, and exits at SIGWINCH without a word to the worker.
func roleManager() int {
	signals := make(chan os.Signal, 16)
	signal.Notify(signals, unix.SIGTERM, unix.SIGUSR1, unix.SIGWINCH)
	worker := exec.Command("sleep", "1000")
	worker.Stdout = os.Stdout
	if worker.Start() != nil {
		return 1
	}
	fmt.Println(worker.Process.Pid)
	for s := <-signals; s != unix.SIGWINCH; s = <-signals {
		fmt.Println(s)
	}
	return 0
}

func dies(t *testing.T, pid int) {
	t.Helper()
	eventually(t, "the process ends", func() bool { return state(pid) == 0 || state(pid) == 'Z' })
}

func TestWorkersAreLeftToTheirManager(t *testing.T) {
	t.Parallel()
	r := startRun(t, []string{"COMMAND_KILL_AFTER=1h"}, "env", "COMMAND_ROLE=manager", executablePath(t))
	worker := r.pid()
	for _, s := range []unix.Signal{unix.SIGTERM, unix.SIGUSR1} {
		r.signal(s)
		r.expect(1, s.String())
	}
	if !spared(t, worker) {
		t.Error("the worker has got a signal")
	}
	r.signal(unix.SIGWINCH)
	if got := r.wait(); got.Code != 0 { // The worker ends with its manager.
		t.Errorf("%+v", got)
	}
}

func TestWorkersAreTerminatedLater(t *testing.T) {
	t.Parallel()
	r := startRun(t, []string{"COMMAND_KILL_AFTER=50ms"}, "env", "COMMAND_ROLE=manager", executablePath(t))
	worker := r.pid()
	r.signal(unix.SIGTERM)
	dies(t, worker)
	r.signal(unix.SIGWINCH)
	r.wait()
}

func TestSignalGroup(t *testing.T) {
	t.Parallel()
	for _, s := range []unix.Signal{unix.SIGTERM, unix.SIGUSR1} {
		r := startRun(t, []string{"COMMAND_KILL_AFTER=1h", "COMMAND_SIGNAL_GROUP=yes"}, "env", "COMMAND_ROLE=manager", executablePath(t))
		worker := r.pid()
		r.signal(s)
		r.expect(1, s.String())
		dies(t, worker)
		r.signal(unix.SIGWINCH)
		r.wait()
	}
}

// The program gets one SIGTERM, from its wrapper. It goes on, so the user hears of the flag.
func TestStopWithoutEffect(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	r := startRun(t, []string{"COMMAND_KILL_AFTER=50ms"}, "env", "COMMAND_ROLE=manager", "timeout", "--foreground", "1h", executablePath(t))
	worker := r.pid()
	r.signal(unix.SIGTERM)
	r.expect(1, unix.SIGTERM.String())
	dies(t, worker)
	if got := r.warning(); !strings.HasSuffix(got, "use --signal-group") {
		t.Errorf("the warning is %q", got)
	}
	r.signal(unix.SIGWINCH)
	if again, _ := r.out.ReadString('\n'); again != "" {
		t.Errorf("the program has got another signal: %s", again)
	}
	r.wait()
}

// In a script at a terminal, the command starts in the script's group, which timeout then leaves.
func TestSignalFollowsCommandToItsGroup(t *testing.T) {
	t.Parallel()
	s := startShell(t)
	for _, sig := range []unix.Signal{unix.SIGTERM, unix.SIGHUP, unix.SIGINT} {
		s.typed(`sh -c '$run timeout 1h sh -c "echo pid=\$PPID.; exec sleep 1000"; exit'` + "\n")
		command, _ := strconv.Atoi(strings.Trim(s.expect(`pid=\d+\.`), "pid=."))
		p, _ := lookUp(command)
		if p.group != command || p.parent <= 1 {
			t.Fatalf("the command is %+v", p)
		}
		_ = unix.Kill(p.parent, sig)
		s.code(128 + int(sig))
	}
}

func TestTrapRunsAtOnce(t *testing.T) {
	t.Parallel()
	r := startRun(t, []string{"COMMAND_KILL_AFTER=1h"}, "sh", "-c", `trap 'exit 7' TERM; sh -c 'echo ready; exec sleep 1000'`)
	r.expect(1, "ready")
	r.signal(unix.SIGTERM)
	if got := r.wait(); got.Code != 7 {
		t.Errorf("%+v", got)
	}
}

// A script's child gets no second SIGTERM when the script ends.
func TestOneSIGTERM(t *testing.T) {
	t.Parallel()
	const script = `trap : TERM; trap exit USR1; COMMAND_ROLE=manager "$0" & while :; do wait; done`
	r := startRun(t, []string{"COMMAND_KILL_AFTER=1h"}, "sh", "-c", script, executablePath(t))
	worker := r.pid()
	for _, s := range []unix.Signal{unix.SIGTERM, unix.SIGUSR1} {
		r.signal(s)
		r.expect(1, s.String())
	}
	dies(t, worker)
	for range 2 { // Signals that are pending together arrive in the order of their numbers.
		r.signal(unix.SIGUSR1)
		r.expect(1, unix.SIGUSR1.String())
	}
	r.signal(unix.SIGWINCH)
	r.wait()
}

func TestSecondRunIgnoresNoMoreSignals(t *testing.T) {
	system.SkipUnderQemu(t, "it does not pass ignored signals on to a new program")
	t.Parallel()
	r := startRun(t, []string{"COMMAND_TWICE=yes"}, "grep", "SigIgn", "/proc/self/status")
	r.expect(1, r.line())
	r.wait()
}

func TestRecipients(t *testing.T) {
	plain := func(name string) process { return process{name: name} }
	handler := func(name string) process { return process{name: name, handlers: 1<<31 - 1} }
	for name, c := range map[string]struct {
		chain           []process // Each is the parent of the next. They are numbered from 1.
		signal          unix.Signal
		direct, workers []int
	}{
		"script":              {[]process{plain("dash"), plain("sleep")}, unix.SIGTERM, []int{1, 2}, nil},
		"trap":                {[]process{handler("zsh-5.9"), plain("sleep")}, unix.SIGTERM, []int{1, 2}, nil},
		"unknown program":     {[]process{handler(""), plain("sleep")}, unix.SIGTERM, []int{1, 2}, nil},
		"trap behind runuser": {[]process{handler("runuser"), handler("bash"), plain("sleep")}, unix.SIGTERM, []int{1, 2, 3}, nil},
		"pool":                {[]process{handler("python3"), handler("python3"), plain("dash"), plain("sleep")}, unix.SIGTERM, []int{1}, []int{2, 3, 4}},
		"listening worker":    {[]process{handler("python3"), handler("python3"), plain("sleep")}, unix.SIGUSR1, []int{1, 2}, []int{3}},
		"other group":         {[]process{plain("dash"), {name: "sleep", group: 2}}, unix.SIGTERM, []int{1}, nil},
	} {
		for i := range c.chain {
			c.chain[i].pid, c.chain[i].parent = i+1, i
		}
		direct, workers := newAudience(c.chain, 0, c.signal, func(p process) string { return p.name }).recipients()
		if !slices.Equal(pids(direct), c.direct) || !slices.Equal(pids(workers), c.workers) {
			t.Errorf("%s: %v get the signal and %v do not; want %v and %v", name, pids(direct), pids(workers), c.direct, c.workers)
		}
	}
}
