//go:build unix && (!linux || race || msan)

package quick

import "syscall"

// All calls are ordinary here. The race detector needs that to see that a message orders what two
// peers of one process do.
const hasRaw = false

func rawRead(fd int, b []byte) (int, error)  { return syscall.Read(fd, b) }
func rawWrite(fd int, b []byte) (int, error) { return syscall.Write(fd, b) }
