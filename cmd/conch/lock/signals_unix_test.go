//go:build unix

package lock

import (
	"encoding/json"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/view"
)

// endedBy returns the signal that has ended it, or 0.
func endedBy(t *testing.T, r *child.Process) syscall.Signal {
	r.Wait()
	status := r.ProcessState.Sys().(syscall.WaitStatus)
	if status.CoreDump() {
		t.Error("it has left a core dump")
	}
	if !status.Signaled() {
		return 0
	}
	return status.Signal()
}

// diedOf reports whether a signal has ended conch lock. Outside Linux, Go can die only of some
// signals, and the others become the exit code that a shell would show.
func diedOf(t *testing.T, r *child.Process, sig syscall.Signal) bool {
	if runtime.GOOS != "linux" && (sig == syscall.SIGQUIT || sig == syscall.SIGUSR1) {
		return endedBy(t, r) == 0 && r.Wait() == 128+int(sig)
	}
	return endedBy(t, r) == sig
}

// complaints returns the standard error, without the line that qemu-user adds after SIGQUIT.
func complaints(r *child.Process) string {
	text, _, _ := strings.Cut(r.Err.String(), "qemu: uncaught target signal")
	return text
}

// A signal that is sent to conch lock and ends its command ends conch lock, so that shells,
// make and xargs see it. What ends the command alone is an exit code.
func TestLockDiesOfTheSignal(t *testing.T) {
	t.Parallel()
	_, addr := conchtest.Alone(t)
	for _, sig := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGUSR1} {
		r, _ := conchtest.Holding(t, addr)
		r.Process.Signal(sig)
		if !diedOf(t, r, sig) || complaints(r) != "" {
			t.Errorf("%v ends the command, and conch lock ends with %v: %s", sig, r.ProcessState, r.Err.String())
		}
	}
	for script, code := range map[string]int{"exit 130": 130, "kill -TERM $$": 143, "kill -KILL $$": 137} {
		if r := conchtest.StartLock(t, addr, "x", "--", "sh", "-c", script); r.Wait() != code || r.ProcessState.ExitCode() != code {
			t.Errorf("%s: conch lock ends with %v", script, r.ProcessState)
		}
	}
}

// A signal ends the wait for a lock in one line, and conch lock leaves the queue, also if
// the signal comes twice: timeout sends one to the process and one to its group.
func TestLockSignaledWhileWaiting(t *testing.T) {
	t.Parallel()
	_, addr := conchtest.Alone(t)
	conchtest.Holding(t, addr, "--label", "build-16")
	namesHolder := regexp.MustCompile(`^conch: interrupted while waiting for lock "x"; .*build-16.*\n$`)
	for _, sig := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT} {
		r := conchtest.StartLock(t, addr, "x", "--", "true")
		conchtest.Wait(t, "it to be in the queue", func() bool { return queue(t, addr) == 1 })
		r.Process.Signal(sig)
		r.Process.Signal(sig)
		if !diedOf(t, r, sig) || !namesHolder.MatchString(complaints(r)) {
			t.Errorf("%v ends it with %v: %s", sig, r.ProcessState, r.Err.String())
		}
		if n := queue(t, addr); n != 0 {
			t.Errorf("after %v there are %d in the queue", sig, n)
		}
	}
}

// queue returns how many wait for x.
func queue(t *testing.T, addr string) int {
	t.Helper()
	_, out, stderr := runConch(t, "why", "x", "--json", "--addr", addr)
	var v view.View
	if err := json.Unmarshal([]byte(out), &v); err != nil {
		t.Fatalf("%v: %s%s", err, out, stderr)
	}
	return len(v.Lock("x").Waiters)
}

// What a script has started with & ignores the interrupt, as it waits and as it runs.
func TestLockInTheBackgroundOfAScript(t *testing.T) {
	t.Parallel()
	_, addr := conchtest.Alone(t)
	holder, in := conchtest.Holding(t, addr)
	r := child.Start(t, exec.Command("sh", "-c", `trap "" INT QUIT; exec "$@"`, "sh", os.Args[0], "lock", "x", "--", "sh", "-c", "kill -INT $$; kill -QUIT $$; kill -INT $PPID; echo alive"), "CONCH_ADDR="+addr)
	conchtest.Wait(t, "it to be in the queue", func() bool { return queue(t, addr) == 1 })
	r.Process.Signal(syscall.SIGINT)
	r.Process.Signal(syscall.SIGQUIT)
	in.Close()
	holder.Wait()
	if code := r.Wait(); code != 0 || r.Out.String() != "alive\n" {
		t.Errorf("%v: %q, %q", r.ProcessState, r.Out.String(), r.Err.String())
	}
}
