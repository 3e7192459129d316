package lock

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// keepingOutput starts a script as the job x with --keep-output. The redirections apply to conch lock.
func keepingOutput(t *testing.T, at conchtest.Peer, redirections, script string, flags ...string) *child.Process {
	t.Helper()
	args := at.Args(append([]string{"x", "--once", "k", "--keep-output", "-c", script}, flags...)...)
	cmd := exec.Command("sh", append([]string{"-c", `exec "$0" lock "$@" ` + redirections, os.Args[0]}, args...)...)
	return child.Start(t, cmd, "CONCH_ADDR="+at.Addr, "SHELL=/bin/sh")
}

func recordedRuns(t *testing.T, at conchtest.Peer) string {
	t.Helper()
	_, runs, _ := runConch(t, "jobs", "x", "--runs", "--json", "--addr", at.Addr)
	return runs
}

// namedPipe returns the only reader of a new named pipe.
func namedPipe(t *testing.T) *os.File {
	t.Helper()
	path := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	pipe, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = pipe.Close() })
	return pipe
}

func TestOutputArrivesInOrder(t *testing.T) {
	t.Parallel()
	var want strings.Builder
	for i := range 200000 {
		fmt.Fprintln(&want, i+1)
	}
	conchtest.EachKind(t, func(t *testing.T, at conchtest.Peer) {
		p := keepingOutput(t, at, "2>&1", "seq 100000; seq 100001 199999 >&2; seq 200000 200000; exit 3")
		if p.Exits(3); p.Out.String() != want.String() {
			t.Errorf("the output differs: it has %d bytes, want %d", len(p.Out.String()), want.Len())
		}
		if runs := recordedRuns(t, at); !strings.Contains(runs, `199999\n200000`) {
			t.Errorf("the last lines are not in %s", runs)
		}
	})
}

// A dump on stdout stays a file in which the program can seek, and is never recorded.
func TestOutputLeavesDataAlone(t *testing.T) {
	t.Parallel()
	conchtest.EachKind(t, func(t *testing.T, at conchtest.Peer) {
		dump := filepath.Join(t.TempDir(), "dump")
		keepingOutput(t, at, ">"+dump, "test -f /dev/stdout && echo customers; echo lost connection >&2; exit 3").Exits(3)
		if data, err := os.ReadFile(dump); string(data) != "customers\n" {
			t.Errorf("the dump has %q: %v", data, err)
		}
		if runs := recordedRuns(t, at); strings.Contains(runs, "customers") || !strings.Contains(runs, "lost connection") {
			t.Errorf("want only stderr in %s", runs)
		}
	})
}

// Node.js makes the pipe non-blocking, as dd does here.
func TestOutputTakesBurst(t *testing.T) {
	t.Parallel()
	conchtest.EachKind(t, func(t *testing.T, at conchtest.Peer) {
		p := keepingOutput(t, at, "2>&1", "dd if=/dev/zero bs=900000 count=1 oflag=nonblock status=none")
		if code := p.Wait(); code != 0 || len(p.Out.String()) != 900000 {
			t.Errorf("exit code %d, %d bytes", code, len(p.Out.String()))
		}
	})
}

func TestOutputToFullDisk(t *testing.T) {
	t.Parallel()
	conchtest.EachKind(t, func(t *testing.T, at conchtest.Peer) {
		keepingOutput(t, at, ">/dev/full 2>&1", "seq 100000 && echo the cause && exit 3").Exits(3)
		if runs := recordedRuns(t, at); !strings.Contains(runs, "the cause") {
			t.Errorf("the cause is not in %s", runs)
		}
	})
}

// As without the flag, the command dies of SIGPIPE, and conch lock does not.
func TestOutputLosesReader(t *testing.T) {
	t.Parallel()
	conchtest.EachKind(t, func(t *testing.T, at conchtest.Peer) {
		pipe := namedPipe(t)
		p := keepingOutput(t, at, "2>"+pipe.Name(), "echo begun; exec yes >&2")
		p.Expect("begun")
		_ = pipe.Close()
		if p.Exits(128 + int(syscall.SIGPIPE)); !p.ProcessState.Exited() {
			t.Errorf("conch lock has ended with %v", p.ProcessState)
		}
	})
}

// A reader that hangs keeps neither the lock, nor conch lock from stopping.
func TestOutputReaderHangs(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	conchtest.EachKind(t, func(t *testing.T, at conchtest.Peer) {
		p := keepingOutput(t, at, "2>"+namedPipe(t).Name(), "echo begun; timeout 1 yes >&2; exit 3", "--kill-after", "1s")
		p.Expect("begun")
		at.Lock("x", "--", "true").Exits(0)
		signalRun(t, p, syscall.SIGTERM)
		p.Exits(3)
	})
}

// A service that outlives conch lock can still print.
func TestOutputOfDaemon(t *testing.T) {
	t.Parallel()
	conchtest.EachKind(t, func(t *testing.T, at conchtest.Peer) {
		log, gate := newServiceLog(t), namedPipe(t)
		script := "exec 3<" + gate.Name() + "; (read _ <&3; seq 100000 && echo alive >&2) &"
		keepingOutput(t, at, ">"+string(log)+" 2>&1", script, "--command-only").Exits(0)
		_ = gate.Close()
		log.await(t, "alive")
	})
}

func TestOutputOfAnotherUser(t *testing.T) {
	if _, err := exec.LookPath("setpriv"); err != nil || os.Geteuid() != 0 {
		t.Skip("it needs root and setpriv")
	}
	t.Parallel()
	conchtest.EachKind(t, func(t *testing.T, at conchtest.Peer) {
		keepingOutput(t, at, "2>/dev/null", "setpriv --reuid 4321 --regid 4321 --clear-groups sh -c 'echo hello >/dev/stderr'").Exits(0)
	})
}

func TestOutputTakesFixedMemory(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	conchtest.EachKind(t, func(t *testing.T, at conchtest.Peer) {
		const peak = "grep VmHWM /proc/$PPID/status;"
		p := keepingOutput(t, at, "2>/dev/null", peak+"head -c 200000000 /dev/zero >&2;"+peak)
		p.Exits(0)
		var before, after int
		if _, err := fmt.Sscanf(p.Out.String(), "VmHWM: %d kB\nVmHWM: %d kB", &before, &after); err != nil || after-before > 20<<10 {
			t.Errorf("200 MB of output have raised the peak from %d to %d kB: %v", before, after, err)
		}
	})
}
