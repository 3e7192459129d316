package peer

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"

	"github.com/pelletier/go-toml/v2"
	"github.com/spf13/pflag"

	"github.com/conchlock/conch/internal/outfile"
)

// keptFlags returns the flags of conch init and conch join that every later start needs, too.
func keptFlags() []string {
	return []string{"serve", "socket", "socket-mode", "rules", "admin", "log-format", "log-level"}
}

// kept maps keys of the configuration file to their values.
type kept map[string]string

// settingsOf returns those of the kept flags that were given. Paths become absolute.
func settingsOf(flags *pflag.FlagSet) (s kept, err error) {
	s = make(kept)
	for _, name := range keptFlags() {
		if !flags.Changed(name) {
			continue
		}
		value := flags.Lookup(name).Value.String()
		if value != "" && (name == "rules" || name == "socket" && value != noSocket && value[0] != '@') {
			if value, err = filepath.Abs(value); err != nil {
				return nil, err
			}
		}
		s[name] = value
	}
	return s, nil
}

// write writes a configuration file: the settings, followed by a text without their keys.
func (s kept) write(path string, text []byte) error {
	for key := range s {
		text = regexp.MustCompile(`(?m)^[ \t]*`+key+`[ \t]*=.*\n?`).ReplaceAll(text, nil)
	}
	head, err := toml.Marshal(s)
	if err != nil {
		return err
	}
	mode := fs.FileMode(0o644)
	if info, err := os.Stat(path); err == nil {
		mode = info.Mode().Perm()
	}
	owner := outfile.OwnerOf(path)
	file, err := outfile.Create(path, mode)
	if err != nil {
		return err
	}
	if _, err := file.Write(append(head, text...)); err != nil {
		file.Discard()
		return err
	}
	if err := file.Commit(); err != nil || os.Geteuid() != 0 {
		return err
	}
	return owner.Give(path)
}
