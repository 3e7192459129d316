package lock

import (
	"syscall"

	"golang.org/x/sys/windows"
)

// inSession is for a process without a console, which neither Ctrl-C nor closing the window ends.
func inSession() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: windows.DETACHED_PROCESS}
}

// keepFiles does nothing, because os/exec passes on only the handles that it is given.
func keepFiles() {}
