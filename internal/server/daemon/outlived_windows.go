package daemon

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/conchlock/conch/internal/rpc/local"
)

// ownFolder returns a folder in which nobody else can put a socket. Each user has a directory for
// temporary files, and scheduled tasks get the same one.
func ownFolder() (string, error) {
	path := filepath.Dir(local.TempSocket())
	if len(path) > maxJobsFolder {
		return "", fmt.Errorf("%s is too long for the path of a socket", path)
	}
	return path, os.MkdirAll(path, 0o700)
}
