//go:build unix && !aix && !solaris

package command

import (
	"os"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// Die ends the process by a signal, as if it had never been caught: whoever waits for
// the process sees what has ended it. There is no core dump, since the signal has done
// nothing wrong here. Where the signal cannot end us, for instance as process 1, the
// exit code is 128+n.
func Die(sig syscall.Signal) {
	runtime.LockOSThread() // so that raise returns only if the signal has done nothing
	unix.Setrlimit(unix.RLIMIT_CORE, &unix.Rlimit{})
	if unsetHandler(sig) {
		raise(sig)
	}
	os.Exit(128 + int(sig))
}
