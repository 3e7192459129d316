//go:build unix

package inbound

import (
	"math"
	"syscall"
)

// maxDescriptors returns how many file descriptors the process may have.
func maxDescriptors() int {
	var r syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &r) != nil {
		return math.MaxInt32
	}
	return int(min(r.Cur, math.MaxInt32))
}
