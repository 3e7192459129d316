package setup

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"

	"github.com/pelletier/go-toml/v2"

	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/internal/sys/outfile"
	"github.com/conchlock/conch/internal/text/tomlfile"
)

// keepSettings writes the flags that later starts need into the configuration file.
func (s *setup) keepSettings() (err error) {
	if len(s.unsaved()) > 0 || s.service != nil && s.settings.File.Path == "" { // The service needs a file.
		s.changed = true
		var text []byte
		if text, err = withSettings(s.settings.File.Text, s.note.Unsaved); err == nil {
			err = writeFile(s.configFile(), text)
		}
	}
	if err != nil {
		return fmt.Errorf("this machine is a member now, but its settings were not saved: %w. Correct that, and repeat the command", err)
	}
	s.note.Unsaved = nil
	return s.service.asItsUser(func() error { return s.note.Write(s.dir) })
}

// unsaved returns the names of the given settings that belong into the configuration file, and differ from it.
func (s *setup) unsaved() (names []string) {
	text, _ := os.ReadFile(s.configFile()) // The start of the peer reports a file that cannot be used.
	_, saved, _ := tomlfile.Parse(s.configFile(), text)
	for name, value := range s.note.Unsaved {
		if saved[name] != value {
			names = append(names, name)
		}
	}
	return names
}

func (s *setup) configFile() string {
	return cmp.Or(s.request.File, filepath.Join(s.dir, settings.FileName))
}

// withSettings returns a configuration file that begins with some settings, followed by a text without their keys.
func withSettings(text []byte, values map[string]string) ([]byte, error) {
	for key := range values {
		text = regexp.MustCompile(`(?m)^[ \t]*`+key+`[ \t]*=.*\n?`).ReplaceAll(text, nil)
	}
	head, err := toml.Marshal(values)
	return append(head, text...), err
}

// writeFile replaces a file as a whole, and keeps its mode and its owner.
func writeFile(path string, text []byte) error {
	mode := fs.FileMode(0o644)
	if info, err := os.Stat(path); err == nil {
		mode = info.Mode().Perm()
	}
	owner := outfile.OwnerOf(path)
	file, err := outfile.Create(path, mode)
	if err != nil {
		return err
	}
	if _, err := file.Write(text); err != nil {
		file.Discard()
		return err
	}
	if err := file.Commit(); err != nil || os.Geteuid() != 0 {
		return err
	}
	return owner.Give(path)
}
