package conchtest

import (
	"os/exec"
	"syscall"
	"testing"

	"github.com/conchlock/conch/internal/testkit/child"
)

// Spawn starts a program as a service manager does: in a session of its own.
func Spawn(t *testing.T, program string, args ...string) *child.Process {
	t.Helper()
	cmd := exec.Command(program, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL}
	return child.Start(t, cmd)
}
