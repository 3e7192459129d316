package background

import (
	"syscall"

	"golang.org/x/sys/windows"
)

// InSession is for a process without a console, which neither Ctrl-C nor closing the window ends.
func InSession() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: windows.DETACHED_PROCESS}
}

// KeepFiles does nothing, because os/exec passes on only the handles that it is given.
func KeepFiles() {}
