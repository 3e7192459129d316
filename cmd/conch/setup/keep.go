package setup

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"

	"github.com/pelletier/go-toml/v2"

	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/internal/outfile"
)

// keepSettings writes the flags that later starts need into the configuration file. The returned
// function puts back what was there before, also after an error.
func (s *setup) keepSettings() (undo func() error, err error) {
	path := cmp.Or(s.request.File, filepath.Join(s.dir, settings.FileName))
	_, absent := os.Stat(path)
	created, written := outfile.MissingDirs(s.dir), false
	undo = func() (err error) {
		switch {
		case written && absent != nil:
			err = os.Remove(path)
		case written:
			err = writeFile(path, s.settings.File.Text)
		}
		for _, dir := range created {
			_ = os.Remove(dir) // It stays if it has the key of a join that can be repeated.
		}
		return err
	}
	kept, err := s.request.Given.Kept()
	if err != nil {
		return undo, err
	}
	if err := os.MkdirAll(s.dir, 0o755); err != nil { // Other users may need the socket in it.
		return undo, err
	}
	if len(kept) == 0 && (s.service == nil || absent == nil) { // The service needs a file.
		return undo, nil
	}
	text, err := withSettings(s.settings.File.Text, kept)
	if err == nil {
		err = writeFile(path, text)
	}
	written = err == nil
	return undo, err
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
