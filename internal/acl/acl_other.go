//go:build !windows

package acl

import "os"

// Restrict does nothing, because the mode of a file protects it on this system.
func Restrict(string) error { return nil }

// MakeDir creates a state directory and its parents, unless it exists. Other users may enter it,
// because they may need the socket in it.
func MakeDir(dir string) error { return os.MkdirAll(dir, 0o755) }

// Check finds nothing, because this system needs no access lists.
func Check(string) error { return nil }
