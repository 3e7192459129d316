package java_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/system"
)

// notAcquired is the exit code of conch lock if somebody else holds the lock.
const notAcquired = 73

// machine has the command, the compiled classes and a peer of its own.
type machine struct {
	*testing.T
	programs, state string
}

// start runs a program without LANG and LC_ALL, as systemd and cron may.
func (m machine) start(program string, args ...string) *child.Process {
	cmd := exec.Command("env", append([]string{
		"-i",
		"PATH=" + m.programs + ":" + os.Getenv("PATH"),
		"CLASSPATH=" + m.programs,
		"CONCH_ADDR=unix:" + filepath.Join(m.state, "conch.sock"),
		program,
	}, args...)...)
	return child.Start(m.T, cmd)
}

func (m machine) signal(pid int, signal syscall.Signal) {
	m.Helper()
	if err := syscall.Kill(pid, signal); err != nil {
		m.Fatal(err)
	}
}

func TestJava(t *testing.T) {
	longtest.Skip(t)
	if _, err := exec.LookPath("javac"); err != nil {
		t.Skip(err)
	}

	programs := t.TempDir()
	if out, err := exec.Command("go", "build", "-o", programs, "../../cmd/conch").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	machine{T: t, programs: programs}.start("javac", "-d", programs, "Conch.java", "Invoice.java", "testdata/Probe.java").Exits(0)

	for name, test := range map[string]func(machine){
		"a second holder is kept out":     keepsOthersOut,
		"a job is done once":              doesJobOnce,
		"a failed job is not done":        leavesFailedJobUndone,
		"a frozen program stops":          stopsAfterFreeze,
		"a frozen pipe stops the program": func(m machine) { stopsWithoutPipe(m, syscall.SIGSTOP) },
		"a killed pipe stops the program": func(m machine) { stopsWithoutPipe(m, syscall.SIGKILL) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := machine{t, programs, system.ShortDir(t)}
			m.start("conch", "init", "--local", "--dir", m.state).Await("ready")
			test(m)
		})
	}
}

func keepsOthersOut(m machine) {
	editor := m.start("java", "Invoice", "edit")
	editor.Expect("editing")

	// This wait outlasts the first lease, so the editor must have renewed it.
	m.start("conch", "lock", "müller", "--wait", "8s", "--", "true").Exits(notAcquired)
	second := m.start("java", "Invoice", "edit")
	second.Await("NOT_ACQUIRED")
	second.Exits(1)

	m.enter(editor, "tea")
	editor.Expect("saved tea")
	editor.Finish()
	m.start("conch", "lock", "müller", "--try", "--", "true").Exits(0)
}

func (m machine) enter(editor *child.Process, item string) {
	m.Helper()
	if _, err := editor.In.Write([]byte(item + "\n")); err != nil {
		m.Fatal(err)
	}
}

func doesJobOnce(m machine) {
	for _, want := range []string{"sent", "already sent"} {
		sender := m.start("java", "Invoice", "send", "2027-01")
		sender.Expect(want)
		sender.Exits(0)
	}
}

func leavesFailedJobUndone(m machine) {
	first := m.start("java", "Probe", "fail")
	first.Await("the work has failed")
	first.Exits(1)

	// The message quotes the key, which shows that escapes work in both directions.
	second := m.start("java", "Probe", "fail")
	second.Expect("NO_ATTEMPTS")
	second.Await(`"\"\\<fc><1f600>"`)
}

func stopsAfterFreeze(m machine) {
	editor := m.start("java", "Invoice", "edit")
	editor.Expect("editing")

	m.signal(editor.Process.Pid, syscall.SIGSTOP)
	m.start("conch", "lock", "müller", "--", "sh", "-c", "echo inside; exec cat").Expect("inside")
	m.enter(editor, "tea")
	m.signal(editor.Process.Pid, syscall.SIGCONT)

	editor.Await("LOST")
	editor.Exits(1)
	if got := editor.Out.String(); got != "editing\n" {
		m.Errorf("the program went on without the lock:\n%s", got)
	}
}

func stopsWithoutPipe(m machine, signal syscall.Signal) {
	probe := m.start("java", "Probe", "block")
	pid, err := strconv.Atoi(probe.Line())
	if err != nil {
		m.Fatal(err)
	}
	pipe, err := os.FindProcess(pid)
	if err != nil {
		m.Fatal(err)
	}
	m.Cleanup(func() { _ = pipe.Kill() }) // It has usually ended already.

	m.signal(pid, signal)
	probe.Expect("stopped")
	if signal == syscall.SIGSTOP {
		m.signal(pid, syscall.SIGCONT)
	}
	probe.Expect("LOST")
	probe.Exits(0)
}
