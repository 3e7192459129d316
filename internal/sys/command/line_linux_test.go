package command

import (
	"bufio"
	"context"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/conchlock/conch/internal/testkit/longtest"
)

// A line is a shell whose last command would run if the shell survived SIGTERM.
type line struct {
	*run
	stop, wait func()
}

// bothKindsOfLine runs a test with a line under Command.Run, and with one under RunApart. The script finds
// the test's program in $0.
func bothKindsOfLine(t *testing.T, spec Spec, script string, test func(*testing.T, line)) {
	t.Parallel()
	args := []string{"sh", "-c", script + "; echo next step", executablePath(t)}

	t.Run("with a hold", func(t *testing.T) {
		t.Parallel()
		r := startRun(t, []string{"COMMAND_KILL_AFTER=" + spec.KillAfter.String(), "COMMAND_STOP_TIME=" + spec.StopTime.String()}, args...)
		test(t, line{r, func() { r.signal(unix.SIGTERM) }, func() { r.wait() }})
	})

	t.Run("apart", func(t *testing.T) {
		t.Parallel()
		out, in := pipe(t)
		if err := out.SetReadDeadline(time.Now().Add(patience)); err != nil {
			t.Fatal(err)
		}
		r := &run{t: t, out: bufio.NewReader(out), outFile: out}
		shell := exec.Command(args[0], args[1:]...)
		shell.Stdout, shell.Env = in, append(os.Environ(), mark(t))

		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		result := make(chan error, 1)
		go func() { result <- RunApart(ctx, shell, func(p *os.Process) { stopSession(p.Pid, spec) }) }()
		test(t, line{r, stop, func() {
			select {
			case err := <-result:
				if err == nil || !strings.Contains(err.Error(), "signal") {
					t.Errorf("the shell has ended with %v", err)
				}
			case <-time.After(patience):
				t.Fatal("the line does not end")
			}
			_ = in.Close()
			r.gone()
		}})
	})
}

func TestHeirOfALineOutlastsKillAfter(t *testing.T) {
	const script = `sh -c 'trap "sleep 0.5 && echo clean; exit" TERM; echo ready; while :; do sleep 0.1; done' 2>/dev/null`
	bothKindsOfLine(t, Spec{KillAfter: time.Millisecond, StopTime: time.Hour}, script, func(_ *testing.T, l line) {
		l.expect(1, "ready")
		l.stop()
		l.expect(1, "clean")
		l.wait()
	})
}

// The manager gets one SIGTERM, and its worker gets one after KillAfter.
func TestEachProcessOfALineGetsOneSIGTERM(t *testing.T) {
	for name, wrapper := range map[string]string{"plain": "", "behind a wrapper": "timeout --foreground 1h"} {
		t.Run(name, func(t *testing.T) {
			spec := Spec{KillAfter: 50 * time.Millisecond, StopTime: time.Hour}
			bothKindsOfLine(t, spec, `COMMAND_ROLE=manager `+wrapper+` "$0"`, func(t *testing.T, l line) {
				worker := l.pid()
				manager, _ := lookUp(worker)
				l.stop()
				l.expect(1, unix.SIGTERM.String())
				dies(t, worker)

				for range 2 { // A second SIGTERM would come between the two.
					_ = unix.Kill(manager.parent, unix.SIGUSR1)
					l.expect(1, unix.SIGUSR1.String())
				}
				_ = unix.Kill(manager.parent, unix.SIGWINCH)
				l.wait()
			})
		})
	}
}

func TestWorkersOfALineAreLeftToTheirManager(t *testing.T) {
	bothKindsOfLine(t, Spec{KillAfter: time.Hour, StopTime: time.Hour}, `echo $$; COMMAND_ROLE=manager "$0"`, func(t *testing.T, l line) {
		shell, worker := l.pid(), l.pid()
		manager, _ := lookUp(worker)
		l.stop()
		l.expect(1, unix.SIGTERM.String())
		dies(t, shell)

		if !spared(t, worker) {
			t.Error("the worker has got a signal")
		}
		_ = unix.Kill(manager.parent, unix.SIGWINCH)
		l.wait()
	})
}

// The other process stays, so timeout must get the signal at once, and not as the rest of the job.
func TestTimeoutInALineGetsTheSignal(t *testing.T) {
	const script = `(trap '' TERM; exec sh -c 'echo stays $$; exec sleep 1000') & timeout 1h sh -c 'echo ends $$; exec sleep 1000'`
	bothKindsOfLine(t, Spec{KillAfter: time.Hour, StopTime: time.Hour}, script, func(t *testing.T, l line) {
		pids := make(map[string]int)
		for range 2 {
			name, number, _ := strings.Cut(l.line(), " ")
			pid, err := strconv.Atoi(number)
			if err != nil {
				t.Fatal(err)
			}
			pids[name] = pid
		}
		l.stop()
		dies(t, pids["ends"])
		_ = unix.Kill(pids["stays"], unix.SIGKILL)
		l.wait()
	})
}

// The program goes on after SIGTERM until it is killed, but a crontab has no --signal-group.
func TestLineGetsNoAdviceOnSignals(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	env := []string{"COMMAND_KILL_AFTER=50ms", "COMMAND_STOP_TIME=3s"}
	r := startRun(t, env, "env", "COMMAND_ROLE=manager", executablePath(t))
	r.pid()
	r.signal(unix.SIGTERM)

	var first report
	if err := r.reports.Decode(&first); err != nil || first.Warning != "" || first.Code != 128+int(unix.SIGKILL) {
		t.Errorf("the first report is %+v, %v", first, err)
	}
}

func TestStubbornLineIsKilled(t *testing.T) {
	const stubborn = `sh -c "trap '' TERM; echo ready; exec sleep 1000"`
	for name, script := range map[string]string{"child": stubborn, "exec": "exec " + stubborn, "own session": "setsid -w " + stubborn} {
		t.Run(name, func(t *testing.T) {
			bothKindsOfLine(t, Spec{KillAfter: time.Hour, StopTime: 50 * time.Millisecond}, script, func(_ *testing.T, l line) {
				l.expect(1, "ready")
				l.stop()
				l.wait()
			})
		})
	}
}
