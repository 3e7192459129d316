package exit

import (
	"os"
	"os/signal"
	"syscall"
)

// OutliveReaders lets the process go on when nobody reads its output any more: what it
// writes then is lost. Otherwise it ends, quietly, as the writer of a pipe should.
func OutliveReaders() {
	// Asked for, the signal no longer ends the process (see package os/signal), and unlike
	// one that is ignored it is as ever in the processes that this one starts.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
}
