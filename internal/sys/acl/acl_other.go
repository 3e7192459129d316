//go:build !windows

package acl

import "os"

// Restrict does nothing, because the mode of a file protects it on this system.
func Restrict(string) error { return nil }

// Create creates and opens a file that does not exist yet.
func Create(path string, perm os.FileMode) (*os.File, error) {
	return os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, perm)
}

// CreateTemp is [os.CreateTemp]. The caller sets the mode, if 0600 is too narrow.
func CreateTemp(dir, prefix string, _ os.FileMode) (*os.File, error) {
	return os.CreateTemp(dir, prefix)
}

// MakeDir creates a state directory and its parents, unless it exists. Other users may enter it,
// because they may need the socket in it.
func MakeDir(dir string) error { return os.MkdirAll(dir, 0o755) }

// Check finds nothing, because this system needs no access lists.
func Check(string) error { return nil }
