package exit

import (
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// This file finds a flag that has taken the next flag as its value, as in --label $UNSET --try.

const strictAnnotation = "strict"

// MarkStrict makes it an error, instead of a warning, if a flag takes the next flag as its value. A
// value that looks like a flag can still be given after "=".
func MarkStrict(flags *pflag.FlagSet, name string) {
	_ = flags.SetAnnotation(name, strictAnnotation, nil) // A command need not have the flag.
}

// shortWithValue matches a short flag with a number or a duration, such as -w10m. A random name
// can begin in the same way, so the whole text must match.
var shortWithValue = regexp.MustCompile(`^-[A-Za-z]=?(\d[\d.]*([dhms]|[mnuµ]s)?)+$`)

// checkSwallowed checks the value that a flag has in args.
func checkSwallowed(cmd *cobra.Command, f *pflag.Flag, value string, args []string) error {
	next := value
	if shortWithValue.MatchString(value) {
		next = value[:2]
	}
	if !IsFlag(cmd.Flags(), next) || slices.Contains(args, "--"+f.Name+"="+value) {
		return nil
	}
	_, strict := f.Annotations[strictAnnotation]
	losesDryRun := value == "--dry-run" // The command would make the change that it was only to show.
	if strict || losesDryRun {
		return Usage("--%[1]s has taken %[2]s as its value; is a variable not set? If you mean that value, write --%[1]s=%[2]s", f.Name, value)
	}
	Warn(cmd, "--%s has taken %s as its value; is its own value missing?", f.Name, value)
	return nil
}

// IsFlag reports whether a flag's value is really the next flag, as after an empty variable.
func IsFlag(flags *pflag.FlagSet, text string) bool {
	if name, long := strings.CutPrefix(text, "--"); long {
		name, _, _ = strings.Cut(name, "=")
		return name == "" || flags.Lookup(name) != nil
	}
	return len(text) == 2 && text[0] == '-' && flags.ShorthandLookup(text[1:]) != nil
}
