//go:build !unix

package fence

import (
	"io/fs"
	"os"
)

// copyOwner does nothing: on this system, new files inherit their directory's permissions.
func copyOwner(*os.File, fs.FileInfo) (sameGroup bool) { return false }
