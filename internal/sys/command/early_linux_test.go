package command

import (
	"os"
	"os/signal"
	"testing"

	"golang.org/x/sys/unix"
)

// TestEarlySignal: Ctrl-C just before the command starts ends it, also beside others. They are
// in the group that the terminal tells, and the command was not.
func TestEarlySignal(t *testing.T) {
	t.Parallel()
	s := startShell(t, "COMMAND_EARLY=yes")
	s.typed("$run sleep 1000 | cat\n")
	s.expect("cat\r\n")
	s.expect("% ")
}

// interruptSelf returns when SIGINT has come to whatever listens in this process: what comes
// after it has come, too.
func interruptSelf() {
	got := make(chan os.Signal, 2)
	signal.Notify(got, unix.SIGINT, unix.SIGWINCH)
	defer signal.Stop(got)
	for _, s := range []unix.Signal{unix.SIGINT, unix.SIGWINCH} {
		unix.Kill(os.Getpid(), s)
		<-got
	}
}
