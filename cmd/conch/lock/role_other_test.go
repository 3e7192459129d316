//go:build !windows && !linux

package lock

// playRole does nothing, because tests use the shell on these systems.
func playRole([]string) {}
