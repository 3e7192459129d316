//go:build !unix

package local

import "os"

// isOwn reports true, because each user has a folder for temporary files on these systems.
func isOwn(os.FileInfo) bool { return true }
