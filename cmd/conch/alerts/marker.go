package alerts

import (
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/conchlock/conch/internal/sys/acl"
	"github.com/conchlock/conch/internal/sys/outfile"
)

// marker is the file that stores an outage, at the first of these paths that is writable. The time of
// the report is that of the file, so that even a full disk keeps it.
type marker []string

func newMarker(id string) (m marker) {
	name := ".conch-alerts-" + id
	if home, err := os.UserHomeDir(); err == nil {
		m = append(m, filepath.Join(home, name))
	}
	return append(m, filepath.Join(os.TempDir(), name))
}

// files returns the times of the files that exist, by path. Another user's file in the temporary
// directory does not count, because it would hold back a message. Nor does a file that cannot be changed.
func (m marker) files() map[string]time.Time {
	found := make(map[string]time.Time)
	for _, path := range m {
		ours := acl.Needed || outfile.OwnerOf(path).UID == os.Geteuid() // On Windows, each user has a temporary directory.
		info, err := os.Lstat(path)
		if err != nil || !info.Mode().IsRegular() {
			continue
		}
		if ours && os.Chtimes(path, time.Time{}, info.ModTime()) == nil {
			found[path] = info.ModTime()
		}
	}
	return found
}

// read returns the zero outage if there is no marker.
func (m marker) read() (latest outage) {
	for path, t := range m.files() {
		if t.After(latest.sent) {
			told, _ := os.ReadFile(path) // The time is enough for the daily reminder.
			latest = outage{t, string(told)}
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
func (m marker) create(o outage) (failed error) {
	for _, path := range m {
		f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err == nil {
			_, _ = f.WriteString(o.told) // On a full disk, the file stays empty.
			return errors.Join(f.Close(), os.Chtimes(path, o.sent, o.sent))
		}
		failed = errors.Join(failed, err)
	}
	return failed
}
