package peer

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/internal/tomlfile"
)

// config is the configuration file of a peer, if it was given one. Its keys are the
// names of flags, and what they say goes through the flags: so both have the same
// checks, and where it matters who has spoken, a flag counts as given.
type config struct {
	path       string
	text       []byte          // as it was read
	overridden []string        // a warning for each key to which the command line gives another value
	lines      map[string]int  // where the file gives a key, or a peer as peers.NAME
	wrong      map[string]bool // keys of which an error has been told
}

// notInFile are the flags that are no keys.
func notInFile(flag string) bool { return flag == "config" || flag == "help" || flag == "json" }

// addConfig adds the flag, and reads the file before cobra looks at what is missing.
func (o *Options) addConfig(cmd *cobra.Command) {
	cmd.Flags().StringVar(&o.config.path, "config", "", "configuration file; its keys are the names of these flags, and flags take precedence (see conch config print)")
	cmd.MarkFlagFilename("config", "toml")
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		if o.config.path != "" {
			if wrong := o.config.read(cmd.Flags()); len(wrong) > 0 {
				return exit.Usage("%w", errors.Join(wrong...))
			}
		}
		return cmp.Or(o.recognize(cmd), o.checkOwner())
	}
}

// missing says whether a peer with a list of peers lacks its name, and which keys of the file
// contradict another setting.
func (c *config) missing(cmd *cobra.Command) error {
	if !cmd.Flags().Changed("name") {
		return exit.Usage(`%s: name is missing: write the name of this peer, as in name = "a"`, c.path)
	}
	conflict := exit.Conflict(cmd)
	at := slices.IndexFunc(conflict, func(key string) bool { return c.lines[key] > 0 })
	if at < 0 {
		return nil
	}
	key := conflict[at]
	others := slices.Delete(conflict, at, at+1)
	for i, other := range others {
		if c.lines[other] == 0 {
			others[i] = "--" + other
		}
	}
	return exit.Usage("%s:%d: %s cannot be combined with %s: use only one", c.path, c.lines[key], key, strings.Join(others, " or "))
}

// read reads the file into flags that the command line has not given, and returns
// all that is wrong with it.
func (c *config) read(flags *pflag.FlagSet) []error {
	text, err := tomlfile.Read(c.path)
	if err != nil {
		return []error{fmt.Errorf("--config: %w", err)}
	}
	c.text = text
	return c.parse(text, flags)
}

// locate makes errors about flags name the place in the file that gave them. It
// leaves those alone that have nothing to do with the file.
func (c *config) locate(err error) error {
	var located []error
	for _, err := range single(err) {
		_, err = c.place(err)
		located = append(located, err)
	}
	return errors.Join(located...)
}

// place does that for one error, and returns the key of the file that it is about, if any.
func (c *config) place(err error) (key string, located error) {
	wrong, ok := errors.AsType[*settings.FlagError](err)
	if !ok {
		return "", err
	}
	line := c.lines[wrong.Flag]
	if one := c.lines[peersTable+"."+wrong.Peer]; wrong.Peer != "" && one > 0 {
		line = one
	}
	if line == 0 {
		return "", err
	}
	located = fmt.Errorf("%s:%d: %s%w", c.path, line, wrong.Flag, wrong.What)
	if coded, ok := errors.AsType[exit.Error](err); ok {
		located = exit.With(coded.Code, located)
	}
	return wrong.Flag, located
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
