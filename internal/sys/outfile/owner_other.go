//go:build !unix

package outfile

import "io/fs"

// OwnerOf returns the zero Owner: on this system, new files inherit their directory's permissions.
func OwnerOf(string) Owner { return Owner{} }

func ownerIn(fs.FileInfo) Owner { return Owner{} }

// Give does nothing on this system.
func (Owner) Give(string) error { return nil }
