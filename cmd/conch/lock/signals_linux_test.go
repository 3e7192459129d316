package lock

import (
	"bytes"
	"fmt"
	"os"
	"syscall"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
)

// A signal that comes when the command has ended does not keep conch lock from giving the
// lock back, however long that takes: a second Ctrl-C, or the hangup that a shell passes on.
func TestLockSignaledWhileUnlocking(t *testing.T) {
	t.Parallel()
	peer, addr := conchtest.Alone(t)
	r, in := conchtest.Holding(t, addr)
	peer.Process.Signal(syscall.SIGSTOP)
	defer peer.Process.Signal(syscall.SIGCONT)
	in.Close()
	conchtest.Wait(t, "the command to end", func() bool { return !hasChildren(r.Process.Pid) })
	r.Process.Signal(syscall.SIGTERM)
	peer.Process.Signal(syscall.SIGCONT)
	if code := r.Wait(); code != 0 {
		t.Errorf("it ends with %v: %s", r.ProcessState, r.Err.String())
	}
	if next := conchtest.StartLock(t, addr, "x", "--wait", "5s", "--", "true"); next.Wait() != 0 {
		t.Errorf("the next one: %s", next.Err.String())
	}
}

// hasChildren says whether any thread of a process has some.
func hasChildren(pid int) bool {
	threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
	for _, thread := range threads {
		if children, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%s/children", pid, thread.Name())); len(bytes.TrimSpace(children)) > 0 {
			return true
		}
	}
	return false
}
