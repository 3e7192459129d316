package settings

import (
	"errors"
	"path/filepath"

	"github.com/conchlock/conch/internal/server/daemon"
)

// Kept returns those of the settings that conch init and conch join write into the configuration file,
// because every later start needs them. Paths become absolute.
func (g Given) Kept() (map[string]string, error) {
	kept := make(map[string]string)
	for _, r := range table() {
		if r.setup != keptByBoth || !g.Has(r.flag) {
			continue
		}
		value := g.Value(r.flag)
		if r.namesFile(value) {
			var err error
			if value, err = filepath.Abs(value); err != nil {
				return nil, err
			}
		}
		kept[r.flag] = value
	}
	return kept, nil
}

// namesFile reports whether a value of the setting is the path of a file or a directory.
func (r *row) namesFile(value string) bool {
	return r.value == path && value != "" && (r.flag != "socket" || value != daemon.NoSocket && value[0] != '@')
}

// CheckPaths calls check with each file and directory that the settings name. The error names the flag
// or the line of the file.
func (p Peer) CheckPaths(check func(flag, path string) error) error {
	var wrong Problems
	for _, r := range table() {
		if value := p.Given.Value(r.flag); r.namesFile(value) {
			wrong.Check(r.flag, check(r.flag, value))
		}
	}
	return p.File.locate(errors.Join(wrong...))
}
