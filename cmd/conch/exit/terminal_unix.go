//go:build unix

package exit

import (
	"os/signal"
	"syscall"
)

// IgnoreTerminal lets a peer in the background go on: by default, a read from
// the terminal stops such a process, and so all who wait for it. The read fails
// instead, and no more commands are read. Child processes inherit this.
func IgnoreTerminal() { signal.Ignore(syscall.SIGTTIN) }
