//go:build unix

package background

import (
	"os"
	"strconv"
	"syscall"
)

// InSession is for a process that gets no signals from the terminal.
func InSession() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }

// KeepFiles has the files that this process was given closed in those that it starts, but
// for stdin, stdout and stderr: whoever waits for their end, or for a lock on one, would
// wait for the peer in the background.
func KeepFiles() {
	list, _ := os.ReadDir("/dev/fd")
	for _, f := range list {
		if fd, err := strconv.Atoi(f.Name()); err == nil && fd > 2 {
			syscall.CloseOnExec(fd)
		}
	}
}
