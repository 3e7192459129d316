package lock

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/sys/command"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// checkedLeader starts a leader with a check each second, as an account without a login shell. The check
// and the script find the log in $LOG.
func checkedLeader(t *testing.T, check, script string, flags ...string) (p *child.Process, log serviceLog, addr string) {
	t.Helper()
	longtest.Skip(t)
	t.Parallel()
	_, addr = conchtest.Alone(t)
	log = newServiceLog(t)
	args := []string{"lead", "x", "--health-cmd", check, "--health-interval", "1s", "--health-start-period", "0s", "--kill-after", "1s", "-c", script}
	return child.Start(t, child.Self(append(args, flags...)...), "CONCH_ADDR="+addr, "LOG="+string(log), "SHELL=/usr/sbin/nologin"), log, addr
}

// hasEnded reports whether a process is gone, or only waits to be reaped.
func hasEnded(pid int) bool {
	args, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	return len(args) == 0
}

func TestHealthEndsDeadlockedLeader(t *testing.T) {
	first, log, addr := checkedLeader(t, `exec sleep 1000`, `test -e $LOG && echo again >>$LOG
		trap 'echo term >>$LOG' TERM; echo main $$ >>$LOG; while :; do sleep 1000; done`)
	log.lead(t, addr, "second", fmt.Sprintf(`kill -0 %d; echo "second $?" >>"$0"`, log.pid(t, "main")))
	if log.await(t, "second") == "0" {
		t.Error("the service runs beside the next leader")
	}
	log.await(t, "term")
	first.Await("3 health checks in a row have failed; the last one took longer than --health-interval 1s")
	first.Await("was unhealthy, and has ended; this machine is a candidate again")
	log.await(t, "again")
}

// The service fails its checks while it finishes its tasks, which takes five intervals.
func TestHealthSparesLongStop(t *testing.T) {
	t.Parallel()
	for _, way := range []string{"signal", "ask"} {
		t.Run(way, func(t *testing.T) {
			p, _, addr := checkedLeader(t, `test ! -e $LOG`, `trap 'touch $LOG; sleep 5 && echo finished; exit' INT; echo begun; while :; do sleep 0.1; done`, "--on-ask", "INT")
			if p.Expect("begun"); way == "ask" {
				conchtest.Start(t, addr, "ask", "x").Exits(0)
			} else {
				signalRun(t, p, syscall.SIGINT)
			}
			p.Expect("finished")
		})
	}
}

// A service that hangs after it was asked to stop is reported, and the advice ends it.
func TestHealthReportsHangAfterAsk(t *testing.T) {
	p, _, addr := checkedLeader(t, `test ! -e $LOG`, `trap 'touch $LOG' INT; echo begun; while :; do sleep 0.1; done`, "--on-ask", "INT")
	p.Expect("begun")
	conchtest.Start(t, addr, "ask", "x").Exits(0)
	p.Await("use conch unlock --force")
	conchtest.Start(t, addr, "unlock", "x", "--force", "--reason", "it hangs").Exits(0)
	p.Expect("begun")
}

// A check can print while the log's reader hangs, and after that reader has ended.
func TestHealthCheckIgnoresBadLog(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	_, addr := conchtest.Alone(t)
	log, pipe := newServiceLog(t), namedPipe(t)
	line := `touch $LOG; exec "$0" lead x --health-interval 1s --health-cmd 'seq 50000 >&2 && echo pass $(wc -l <$LOG) >>$LOG' -- cat 2>"$1"`
	child.Start(t, exec.Command("sh", "-c", line, os.Args[0], pipe.Name()), "CONCH_ADDR="+addr, "LOG="+string(log))
	log.await(t, "pass 0")
	_ = pipe.Close()
	log.await(t, "pass 2")
}

// Two checks pass before the reload, and five fail during it.
func TestHealthSparesSlowReload(t *testing.T) {
	p, log, _ := checkedLeader(t, `echo check $(wc -l <$LOG) >>$LOG; test ! -e $LOG.reloads`,
		`trap 'touch $LOG.reloads' HUP; touch $LOG; sleep 1000 & wait; wait`, "--health-start-period", "1h")
	log.await(t, "check 1")
	signalRun(t, p, syscall.SIGHUP)
	if log.await(t, "check 7"); strings.Contains(p.Printed(), "candidate again") {
		t.Error(p.Printed())
	}
}

func TestHealthCheckEndsWithLead(t *testing.T) {
	t.Parallel()
	for _, victim := range []string{"command", "runner", "checker"} {
		t.Run(victim, func(t *testing.T) {
			p, log, _ := checkedLeader(t, `echo checker $PPID >>$LOG; trap '' TERM; setsid sleep 1000 & echo check $! >>$LOG; wait`,
				`echo runner $PPID >>$LOG; echo command $$ >>$LOG; exec cat`, "--health-interval", "3s", "--health-start-period", "1h")
			check := log.pid(t, "check ")
			switch kill(t, log.pid(t, victim)); victim {
			case "command":
				if p.Await("candidate again"); !hasEnded(check) {
					t.Error("the check has outlived the lead")
				}
			case "checker":
				if p.Await("runs without health checks"); hasEnded(log.pid(t, "command")) {
					t.Error("the command has ended with the checker")
				}
			}
			conchtest.Wait(t, "the end of the check and the checker", func() bool { return hasEnded(check) && hasEnded(log.pid(t, "checker")) })
		})
	}
}

func TestHealthCheckResults(t *testing.T) {
	t.Parallel()
	checker, err := command.StartChecker([]string{checkerCommand}, "CODE=7")
	if err != nil {
		t.Fatal(err)
	}
	defer checker.Close()
	for line, want := range map[string]command.CheckResult{
		"echo text; cat":                {},
		"setsid sleep 1000 &":           {},
		"exit $CODE":                    {Code: 7},
		"A=1 false":                     {Code: 1},
		"if true; then false; fi":       {Code: 1},
		"f () { false; }; f":            {Code: 1},
		"no-such-curl 2>&1 || true":     {},
		"no-such-curl 2>&1 | grep fine": {Unknown: "no-such-curl was not found"},
		"true && no-such-curl 2>&1":     {Unknown: "a program is missing or not executable (exit code 127)"},
		"true && /dev/null 2>&1":        {Unknown: "a program is missing or not executable (exit code 126)"},
		"kill $PPID; exec sleep 1000":   {Unknown: "a signal has interrupted the check"},
	} {
		if got, err := checker.Run(t.Context(), command.Check{Line: line, Timeout: time.Minute}); got != want || err != nil {
			t.Errorf("%s: got %+v and %v, want %+v", line, got, err, want)
		}
	}
}

// A check that can never pass would end a working service after each start period.
func TestHealthCheckSyntax(t *testing.T) {
	conchtest.Refuses(t, program(), `lead x --health-cmd curl"localhost -- true`, exit.Misused, "a line that the system's shell can run")
}

func TestShellOfServiceAccount(t *testing.T) {
	t.Parallel()
	_, addr := conchtest.Alone(t)
	for _, shell := range []string{"", "/usr/sbin/nologin", "/bin/false", "/bin/true"} {
		child.Start(t, child.Self("lock", "x", "--addr", addr, "-c", "exit 7"), "SHELL="+shell).Exits(7)
	}
}

// In a script at a terminal, the command shares the script's process group. The SIGTERM that ends an
// unhealthy command must not be taken for a signal to that whole group, which would end conch lead.
func TestHealthInScriptAtTerminal(t *testing.T) {
	longtest.Skip(t)
	if _, err := exec.LookPath("script"); err != nil {
		t.Skip(err)
	}
	t.Parallel()
	_, addr := conchtest.Alone(t)
	line := os.Args[0] + " lead x --health-cmd false --health-interval 1s --health-start-period 0s -- sleep 1000; exit"
	p := child.Start(t, exec.Command("script", "-qc", line, os.DevNull), "CONCH_ADDR="+addr, "SHELL=/bin/sh")
	p.Await("this machine is a candidate again")
}
