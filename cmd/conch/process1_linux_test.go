package main

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// startProcess1 runs conch lock with a shell script as process 1 of a container. It returns when
// the script has printed a line. The pipe is the script's stdin.
func startProcess1(t *testing.T, script string) (*exec.Cmd, io.Closer) {
	t.Helper()
	return startAsProcess1(t, "lock", "x", "--", "sh", "-c", script)
}

func startAsProcess1(t *testing.T, args ...string) (*exec.Cmd, io.Closer) {
	t.Helper()
	unshare := []string{"--pid", "--fork", "--kill-child", "--mount-proc"}
	if out, err := exec.Command("unshare", append(unshare, "true")...).CombinedOutput(); err != nil {
		t.Skipf("cannot create a PID namespace: %v: %s", err, out)
	}
	_, addr := conchtest.Alone(t)
	box := exec.CommandContext(t.Context(), "unshare", slices.Concat(unshare, []string{"setsid", os.Args[0]}, args)...)
	box.Stderr, box.Env = os.Stderr, append(os.Environ(), "CONCH_ADDR="+addr)
	stdin, err := box.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	stdout, err := box.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := box.Start(); err != nil {
		t.Fatal(err)
	}
	if _, err := bufio.NewReader(stdout).ReadString('\n'); err != nil {
		t.Fatalf("the script did not start: %v", err)
	}
	return box, stdin
}

// process1 returns the ID that the container's process 1 has outside.
func process1(t *testing.T, box *exec.Cmd) (pid int) {
	t.Helper()
	children, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", box.Process.Pid))
	if err != nil {
		t.Skip(err)
	}
	if _, err := fmt.Sscan(string(children), &pid); err != nil {
		t.Fatal(err)
	}
	return pid
}

func expectExit(t *testing.T, box *exec.Cmd, code int) {
	t.Helper()
	defer time.AfterFunc(time.Minute, func() { _ = box.Process.Kill() }).Stop()
	if err := box.Wait(); box.ProcessState.ExitCode() != code {
		t.Errorf("the container has ended with %v, want exit code %d", err, code)
	}
}

// The job does not wait for a process that kubectl exec has left behind.
func TestProcess1IgnoresOtherOrphans(t *testing.T) {
	t.Parallel()
	box, stdin := startProcess1(t, "echo inside; read line; exit 7")
	if err := exec.Command("nsenter", "--target", strconv.Itoa(process1(t, box)), "--pid", "sh", "-c", "sleep 1000 &").Run(); err != nil {
		t.Fatal(err)
	}
	stdin.Close()
	expectExit(t, box, 7)
}

// An unhealthy service is started again. Process 1 adopts the checker, which is still no part of the
// service, and does not cut a long stop short.
func TestProcess1ChecksHealth(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	healthy, ran := t.TempDir()+"/healthy", t.TempDir()+"/ran"
	script := `mkdir "$1" 2>/dev/null && exec sleep 1000; trap 'rm "$0"; sleep 5 && exit 7' TERM; touch "$0"; echo again; while :; do sleep 0.1; done`
	box, _ := startAsProcess1(t, "lead", "x", "--health-cmd", "test -e "+healthy, "--health-interval", "1s", "--health-start-period", "0s", "--", "sh", "-c", script, healthy, ran)
	if err := syscall.Kill(process1(t, box), syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	expectExit(t, box, 7)
}

// Without --health-cmd, the container has only process 1, conch lead, its keeper and the command.
func TestProcess1WithoutChecker(t *testing.T) {
	t.Parallel()
	box, _ := startAsProcess1(t, "lead", "x", "--", "sh", "-c", `set -- /proc/[0-9]*; trap "exit $#" TERM; echo inside; while :; do sleep 0.1; done`)
	if err := syscall.Kill(process1(t, box), syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	expectExit(t, box, 4)
}

// Signals reach the command, and the job waits for the command's own orphans, however they hide.
func TestProcess1WaitsForItsOwnOrphans(t *testing.T) {
	t.Parallel()
	done := t.TempDir() + "/done"
	box, _ := startProcess1(t, `trap 'env -i setsid sh -c "while kill -0 $$ 2>/dev/null; do :; done; ls / >/dev/null; : >`+done+`" & exit 8' USR1; echo inside; read line`)
	if err := syscall.Kill(process1(t, box), syscall.SIGUSR1); err != nil {
		t.Fatal(err)
	}
	expectExit(t, box, 8)
	if _, err := os.Stat(done); err != nil {
		t.Errorf("the job has ended before its daemon: %v", err)
	}
}
