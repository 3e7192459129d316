//go:build !unix

package mux

import "syscall"

// tryWrite writes nothing, because a write could wait on this system.
func tryWrite(syscall.RawConn, []byte) int { return 0 }
