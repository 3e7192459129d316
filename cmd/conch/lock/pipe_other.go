//go:build !unix

package lock

import "os"

// isSpentPipe reports whether a pipe is known to be empty and closed. Here that is never known.
func isSpentPipe(*os.File) bool { return false }
