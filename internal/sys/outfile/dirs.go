package outfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// MissingDirs lists the directories that have to be created for dir, beginning with dir itself.
func MissingDirs(dir string) (missing []string) {
	for dir = filepath.Clean(dir); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Lstat(dir); !errors.Is(err, fs.ErrNotExist) {
			break
		}
		missing = append(missing, dir)
	}
	return missing
}
