package settings

import (
	"fmt"

	"github.com/conchlock/conch/cmd/conch/exit"
)

// FlagError says what is wrong with a flag of conch peer, or with the key of that name in
// its configuration file.
type FlagError struct {
	Flag string // its name, without dashes
	Peer string // of --peer: which of them, if that is known
	What error  // it goes on after the name: ": ...", " 5s: ..."
}

func (e *FlagError) Error() string { return "--" + e.Flag + e.What.Error() }

func (e *FlagError) Unwrap() error { return e.What }

// WrongFlag is bad usage of a flag. The text goes on after its name.
func WrongFlag(flag, format string, args ...any) error {
	return exit.With(exit.Misused, &FlagError{Flag: flag, What: fmt.Errorf(format, args...)})
}

// Problems are errors in the flags. Whoever runs a peer is told of the first,
// conch config check of all.
type Problems []error

// Add notes one, as WrongFlag has it.
func (p *Problems) Add(flag, format string, args ...any) {
	*p = append(*p, WrongFlag(flag, format, args...))
}

// Check notes an error about a flag, if there is one.
func (p *Problems) Check(flag string, err error) {
	if err != nil {
		p.Add(flag, ": %w", err)
	}
}
