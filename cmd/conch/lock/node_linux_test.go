package lock

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// installNodeExample copies the example into a project that has the source of the package, and returns its path.
func installNodeExample(t *testing.T) string {
	t.Helper()
	project := t.TempDir()
	modules := filepath.Join(project, "node_modules")
	source, err := filepath.Abs("../../../clients/node")
	if err != nil {
		t.Fatal(err)
	}

	err = errors.Join(
		os.CopyFS(project, os.DirFS("../../../examples/node")),
		os.Mkdir(modules, 0o755),
		os.Symlink(source, filepath.Join(modules, "conchlock")),
	)
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(project, "report.mjs")
}

// The example for Node.js keeps its lock when its peer is killed, and stops when it loses the lock.
func TestNodeExample(t *testing.T) {
	longtest.Skip(t)
	longtest.SkipUnderRace(t)
	t.Parallel()
	node, err := exec.LookPath("node")
	if err != nil {
		t.Skip("Node.js is not installed")
	}
	self, err := os.Executable()
	bin := t.TempDir()
	if err != nil || os.Symlink(self, filepath.Join(bin, "conch")) != nil {
		t.Fatal("cannot put conch into PATH:", err)
	}
	s, example := newSite(t), installNodeExample(t)
	report := func(peer int, args ...string) *child.Process {
		return child.Start(t, exec.Command(node, append([]string{"--conditions=source", example}, args...)...), "PATH="+bin, "CONCH_ADDR="+s.socket(peer))
	}
	refused := func(peer int) {
		t.Helper()
		conchtest.Start(t, s.socket(peer), "lock", "nightly-report", "--try", "--", "true").Exits(73)
	}

	holder := report(0, "3600")
	token := strings.TrimPrefix(holder.Line(), "writing the report with token ")
	refused(1)
	s.stop(0, syscall.SIGKILL)
	s.start(0)
	refused(2)
	waiter := report(1, "0", "today")
	// Only a hold that has moved to the new process of its peer can be ended there.
	unlock := []string{"unlock", "--force", "nightly-report", "--token", token, "--reason", "a test", "--addr", s.socket(0)}
	conchtest.Wait(t, "the hold to be resumed", func() bool {
		code, _, _ := runConch(t, unlock...)
		return code == exit.OK || holder.Ended()
	})
	if holder.Exits(1); !strings.Contains(holder.Err.String(), "a test") || strings.Contains(holder.Out.String(), "is written") {
		t.Errorf("after the forced end:\n%s", holder.Printed())
	}
	waiter.Await("the report is written")
	waiter.Exits(0)

	again := report(2, "0", "today")
	if again.Exits(0); again.Out.Len() > 0 {
		t.Errorf("the job has run twice:\n%s", again.Printed())
	}

	// Ctrl-C signals the whole process group. A program that handles it keeps its lock.
	graceful := exec.Command(node, "--conditions=source", "--import", `data:text/javascript,process.on("SIGINT", () => {})`, example, "2")
	graceful.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	interrupted := child.Start(t, graceful, "PATH="+bin, "CONCH_ADDR="+s.socket(1))
	interrupted.Await("writing the report")
	if err := syscall.Kill(-graceful.Process.Pid, syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	interrupted.Exits(0)

	conchtest.Start(t, s.socket(1), "lock", "nightly-report", "--once", "failed", "--", "false").Exits(1)
	late := report(2, "0", "failed")
	if late.Exits(1); late.Out.Len() > 0 || !strings.Contains(late.Err.String(), "NoAttempts") {
		t.Errorf("after a failed run:\n%s", late.Printed())
	}
}
