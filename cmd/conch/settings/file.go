package settings

import (
	"errors"
	"fmt"

	"github.com/spf13/pflag"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/sys/statedir"
	"github.com/conchlock/conch/internal/text/tomlfile"
)

// FileName is the configuration file in the state directory of a member.
const FileName = statedir.ConfigFile

// File is the configuration file of a peer. Its keys are the names of flags, and their values go
// through the flags, so both are checked in the same way.
type File struct {
	Path       string   // "" if there is none
	Text       []byte   // as it was read
	Overridden []string // a warning for each key to which the command line gives another value

	lines map[string]int  // where the file gives a key, or a peer as peers.NAME
	wrong map[string]bool // keys whose values could not be read
}

// notInFile are the flags that are no keys.
func notInFile(flag string) bool { return flag == "config" || flag == "help" || flag == "json" }

// read reads the file into flags that the command line has not given, and returns
// all that is wrong with it.
func (c *File) read(path string, flags *pflag.FlagSet) []error {
	text, err := tomlfile.Read(path)
	if c.Path = path; err != nil {
		return []error{fmt.Errorf("--config: %w", err)}
	}
	c.Text = text
	return c.parse(text, flags)
}

// lineError is an error about a key of a file.
type lineError struct {
	path string
	line int
	key  string
	what error // It follows the key.
}

func (e *lineError) Error() string { return fmt.Sprintf("%s:%d: %s%v", e.path, e.line, e.key, e.what) }
func (e *lineError) Unwrap() error { return e.what }

// locate makes errors about flags name the place in the file that gave them. It
// leaves those alone that have nothing to do with the file.
func (c *File) locate(err error) error {
	var located []error
	for _, err := range single(err) {
		located = append(located, c.place(err))
	}
	return errors.Join(located...)
}

// place does that for one error.
func (c *File) place(err error) error {
	wrong, ok := errors.AsType[*FlagError](err)
	if !ok {
		return err
	}
	line := c.lines[wrong.Flag]
	if one := c.lines[peersTable+"."+wrong.Peer]; wrong.Peer != "" && one > 0 {
		line = one
	}
	if line == 0 {
		return err
	}
	located := &lineError{c.Path, line, wrong.Flag, wrong.What}
	if coded, ok := errors.AsType[exit.Error](err); ok {
		return exit.With(coded.Code, located)
	}
	return located
}

// single takes joined errors apart.
func single(err error) []error {
	if err == nil {
		return nil
	}
	joined, ok := err.(interface{ Unwrap() []error })
	if !ok {
		return []error{err}
	}
	var all []error
	for _, err := range joined.Unwrap() {
		all = append(all, single(err)...)
	}
	return all
}
