//go:build !(unix && !aix && !solaris)

package command

import "os"

// HasLeftSession reports false, because processes have no sessions here.
func HasLeftSession(int) bool { return false }

// IsCommandOf reports whether a runner has started this process.
func IsCommandOf(runner int) bool { return os.Getppid() == runner }
