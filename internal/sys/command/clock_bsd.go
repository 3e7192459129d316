//go:build dragonfly || freebsd || openbsd

package command

import "golang.org/x/sys/unix"

const clockMonotonic = unix.CLOCK_MONOTONIC
