//go:build !windows

package acl

// Restrict does nothing, because the mode of a file protects it on this system.
func Restrict(string) error { return nil }
