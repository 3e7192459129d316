package cluster

import (
	"os/exec"
	"syscall"
)

// detach keeps Ctrl-C from the process, so that the cluster decides when it ends.
func detach(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP}
}
