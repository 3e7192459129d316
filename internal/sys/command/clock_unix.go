//go:build unix && !aix && !solaris && !netbsd

package command

import "golang.org/x/sys/unix"

const clockMonotonic = unix.CLOCK_MONOTONIC
