//go:build !(darwin || dragonfly || freebsd || illumos || linux || netbsd || openbsd || windows)

package inbound

import "os"

// lockSocket does nothing: on these systems removeLeft decides alone.
func lockSocket(string) (*os.File, error) { return nil, nil }
