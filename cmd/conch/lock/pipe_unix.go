//go:build unix

package lock

import (
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// isSpentPipe reports whether a pipe is known to be empty and closed, without reading from it. Cron gives
// its jobs such a pipe, but may close it just after the start, so the function waits up to a second.
func isSpentPipe(f *os.File) bool {
	const milliseconds = 1000
	fds := []unix.PollFd{{Fd: int32(f.Fd()), Events: unix.POLLIN}}
	for {
		if _, err := unix.Poll(fds, milliseconds); err != unix.EINTR {
			break
		}
	}
	if events := fds[0].Revents; runtime.GOOS == "linux" || events&unix.POLLHUP == 0 {
		return events == unix.POLLHUP
	}
	// Other systems call a closed pipe readable even if it is empty, but its size is that of its data.
	info, err := f.Stat()
	return err == nil && info.Size() == 0
}
