//go:build unix

package settings

import (
	"errors"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// awaitInput reports whether a terminal has input within a time. It uses select, because poll does not
// work for terminals on macOS.
func awaitInput(terminal *os.File, limit time.Duration) bool {
	fd := int(terminal.Fd())
	for {
		var set unix.FdSet
		set.Set(fd)
		n, err := unix.Select(fd+1, &set, nil, nil, new(unix.NsecToTimeval(limit.Nanoseconds())))
		if !errors.Is(err, unix.EINTR) {
			return n > 0
		}
	}
}
