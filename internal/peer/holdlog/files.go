package holdlog

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/conchlock/conch/internal/sys/outfile"
)

// File begins the names of all files of the history.
const File = "holds.log"

const (
	routineFile = File + ".routine"
	// older follows the name of a file that was full.
	older = ".1"
	// maxFile bounds each of the four files, in bytes.
	maxFile = 2 << 20
)

// allFiles returns the names of the files.
func allFiles() []string { return []string{File + older, File, routineFile + older, routineFile} }

func isRoutine(name string) bool { return strings.HasPrefix(name, routineFile) }

// readAll returns the contents of the files, by name.
func readAll(from Files) (map[string][]byte, error) {
	texts := make(map[string][]byte)
	for _, name := range allFiles() {
		text, err := from.Read(name)
		if err != nil {
			return nil, err
		}
		texts[name] = text
	}
	return texts, nil
}

// Files is where a log is kept. A Log makes one call at a time.
type Files interface {
	// Read returns the contents of a file, which are empty if it does not exist.
	Read(name string) ([]byte, error)
	// Size returns 0 for a file that does not exist.
	Size(name string) (int, error)
	// Append adds all of a text or nothing, and creates the file if need be.
	Append(name string, text []byte) error
	Rename(from, to string) error
	// Remove does nothing if the file does not exist.
	Remove(name string) error
}

// Delete removes the history.
func Delete(from Files) error { return remove(from, allFiles()...) }

func remove(from Files, names ...string) (err error) {
	for _, name := range names {
		err = errors.Join(err, from.Remove(name))
	}
	return err
}

// Dir is the Files of a directory. It never syncs, so a power cut may cost the last lines.
type Dir string

func (d Dir) path(name string) string { return filepath.Join(string(d), name) }

// Read implements Files.
func (d Dir) Read(name string) ([]byte, error) {
	text, err := os.ReadFile(d.path(name))
	return text, unlessMissing(err)
}

// Size implements Files.
func (d Dir) Size(name string) (int, error) {
	info, err := os.Stat(d.path(name))
	if err != nil {
		return 0, unlessMissing(err)
	}
	return int(info.Size()), nil
}

// Append implements Files.
func (d Dir) Append(name string, text []byte) error {
	size, err := d.Size(name)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(d.path(name), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}

	// A file that root has made would keep the directory's user from ever recording again.
	owner := outfile.OwnerOf(string(d))
	if size == 0 && owner.LockedOut() {
		_ = owner.Give(d.path(name)) // Only root can, and the file serves this process either way.
	}

	_, err = f.Write(text)
	err = errors.Join(err, f.Close())
	if err != nil {
		_ = os.Truncate(d.path(name), int64(size)) // If part of a line stays, it is reported as damaged.
	}
	return err
}

// Rename implements Files.
func (d Dir) Rename(from, to string) error { return os.Rename(d.path(from), d.path(to)) }

// Remove implements Files.
func (d Dir) Remove(name string) error { return unlessMissing(os.Remove(d.path(name))) }

func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
