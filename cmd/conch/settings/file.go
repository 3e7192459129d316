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

	given map[string]bool // flags that have their values from the file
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

// keyError is an error about a key of a file.
type keyError struct {
	path string
	key  string
	what error // It follows the key.
}

func (e *keyError) Error() string { return fmt.Sprintf("%s: %s%v", e.path, e.key, e.what) }
func (e *keyError) Unwrap() error { return e.what }

// locate makes errors about flags name the file and the key that gave them. It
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
	if !ok || !c.given[wrong.Flag] {
		return err
	}
	located := &keyError{c.Path, wrong.Flag, wrong.What}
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
