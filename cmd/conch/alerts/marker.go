package alerts

import (
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/conchlock/conch/internal/sys/acl"
	"github.com/conchlock/conch/internal/sys/outfile"
)

// marker is a file whose time says when this machine has last reported that it cannot use the cluster.
// The file is empty, so that it fits on a full disk. It is at the first of these paths that is writable.
type marker []string

func newMarker(id string) (m marker) {
	name := ".conch-alerts-" + id
	if home, err := os.UserHomeDir(); err == nil {
		m = append(m, filepath.Join(home, name))
	}
	return append(m, filepath.Join(os.TempDir(), name))
}

// files returns the times of the files that exist, by path. Another user's file in the temporary
// directory does not count, because it would hold back a message.
func (m marker) files() map[string]time.Time {
	found := make(map[string]time.Time)
	for _, path := range m {
		ours := acl.Needed || outfile.OwnerOf(path).UID == os.Geteuid() // On Windows, each user has a temporary directory.
		if info, err := os.Lstat(path); err == nil && ours && info.Mode().IsRegular() {
			found[path] = info.ModTime()
		}
	}
	return found
}

// time returns the zero time if there is no marker.
func (m marker) time() (latest time.Time) {
	for _, t := range m.files() {
		if t.After(latest) {
			latest = t
		}
	}
	return latest
}

func (m marker) remove() (err error) {
	for path := range m.files() {
		err = errors.Join(err, os.Remove(path))
	}
	return err
}

// create never opens a file that exists, which might be another user's symbolic link.
func (m marker) create(now time.Time) (failed error) {
	for _, path := range m {
		f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err == nil {
			return errors.Join(f.Close(), os.Chtimes(path, now, now)) // A file server may have another clock.
		}
		failed = errors.Join(failed, err)
	}
	return failed
}
