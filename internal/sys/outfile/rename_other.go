//go:build !windows

package outfile

import "os"

func rename(from, to string) error { return os.Rename(from, to) }
