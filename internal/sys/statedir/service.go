package statedir

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
)

// The places of the systemd service, as in packaging/systemd/conch.service.
const (
	ServiceDir    = "/var/lib/conch"
	ServiceFile   = "/etc/conch/conch.toml"
	ServiceSocket = "/run/conch/conch.sock"

	// serviceNote has the state of the service for the users of its socket, who cannot read ServiceDir.
	serviceNote = "/run/conch/state.json"
)

// Publish notes the state of the service beside its socket. It does nothing for any other directory.
// A peer calls it when it starts and when it ends, and conch leave when it has changed the directory.
func Publish(path string) {
	if path == ServiceDir {
		publish(path, serviceNote)
	}
}

func publish(path, note string) {
	_ = os.Remove(note) // Without a note, users are referred to root.
	if d, err := Inspect(path); err == nil && d.State != New {
		text, _ := json.Marshal(d) // It has only strings and a number.
		_ = createPublic(note, text)
	}
}

// createPublic writes a new file that all users can read, whatever the umask. It follows no link, because
// root may call it in a directory that belongs to the user of the service.
func createPublic(path string, text []byte) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(text)
	return errors.Join(err, file.Chmod(0o644), file.Close())
}

// Seen is Inspect for advice. A user who cannot read the directory of the service gets the state that
// its peer has last published, which may be out of date.
func Seen(path string) (Dir, error) {
	d, err := Inspect(path)
	if path == ServiceDir && errors.Is(err, fs.ErrPermission) {
		if noted, ok := published(serviceNote); ok {
			return noted, nil
		}
	}
	return d, err
}

func published(note string) (d Dir, ok bool) {
	text, err := os.ReadFile(note)
	ok = err == nil && json.Unmarshal(text, &d) == nil
	return d, ok
}
