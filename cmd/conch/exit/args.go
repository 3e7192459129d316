package exit

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/conchlock/conch/internal/text/words"
)

// Args accepts exactly the required arguments. Each text completes the error for a missing one:
// "a lock" gives "name a lock: conch why NAME".
func Args(required ...string) cobra.PositionalArgs { return ArgsUpTo(len(required), required...) }

// Many is the limit of [ArgsUpTo] for a command that takes any number of arguments.
const Many = math.MaxInt

// ArgsUpTo is like [Args], but accepts optional arguments up to a total of limit.
func ArgsUpTo(limit int, required ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		usage := strings.TrimSuffix(cmd.UseLine(), " [flags]")
		switch {
		case len(args) < len(required):
			return fmt.Errorf("name %s: %s", strings.Join(required[len(args):], " and "), usage)
		case len(args) <= limit:
			return nil
		case cmd.HasSubCommands():
			return fmt.Errorf("unknown command %q: %s has %s", args[0], cmd.CommandPath(), words.Join(subcommands(cmd), "and"))
		case limit == 0:
			return fmt.Errorf("unexpected argument %q: %s takes only flags", args[0], cmd.CommandPath())
		}
		return fmt.Errorf("unexpected argument %q; the usage is: %s", args[limit], usage)
	}
}

func subcommands(cmd *cobra.Command) (names []string) {
	for _, below := range cmd.Commands() {
		if below.IsAvailableCommand() {
			names = append(names, below.Name())
		}
	}
	slices.Sort(names)
	return names
}

// flagList joins the names of flags as in "--a, --b or --c".
func flagList(names []string, conjunction string) string {
	flags := make([]string, len(names))
	for i, name := range names {
		flags[i] = "--" + name
	}
	return words.Join(flags, conjunction)
}

// These annotations are where cobra keeps the groups of MarkFlagsOneRequired and
// MarkFlagsMutuallyExclusive.
const (
	oneRequired = "cobra_annotation_one_required"
	exclusive   = "cobra_annotation_mutually_exclusive"
)

// conflict returns flags that were given although they are marked as mutually exclusive, or nil.
func conflict(cmd *cobra.Command) []string {
	for _, group := range groups(cmd, exclusive) {
		if given := slices.DeleteFunc(group, func(name string) bool { return !cmd.Flags().Changed(name) }); len(given) > 1 {
			return given
		}
	}
	return nil
}

func groups(cmd *cobra.Command, kind string) (all [][]string) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		for _, group := range f.Annotations[kind] {
			all = append(all, strings.Fields(group))
		}
	})
	return all
}

// checkMarks checks the flags that are marked as required or exclusive. It runs before cobra does
// the same, because cobra's errors are hard to read.
func checkMarks(cmd *cobra.Command) error {
	var needed [][]string
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Annotations[cobra.BashCompOneRequiredFlag] != nil {
			needed = append(needed, []string{f.Name})
		}
	})
	for _, group := range append(needed, groups(cmd, oneRequired)...) {
		if !slices.ContainsFunc(group, cmd.Flags().Changed) {
			return Usage("%s needs %s", cmd.CommandPath(), flagList(group, "or"))
		}
	}
	if given := conflict(cmd); given != nil {
		return Usage("%s contradict each other: use only one", flagList(given, "and"))
	}
	return nil
}

// explainCommand rewords the error for a subcommand that was typed without its parent, because cobra
// suggests only commands of the top level. It returns other errors unchanged.
func explainCommand(cmd *cobra.Command, args []string, err error) error {
	if cmd.HasParent() || len(args) == 0 {
		return err
	}
	var meant []string
	for _, parent := range cmd.Commands() {
		if slices.Contains(subcommands(parent), args[0]) {
			meant = append(meant, parent.CommandPath()+" "+args[0])
		}
	}
	if meant == nil {
		return err
	}
	return fmt.Errorf("unknown command %q; did you mean %s?", args[0], words.Join(meant, "or"))
}

// explainFlag rewords an error of the flag parser. It returns other errors unchanged.
func explainFlag(cmd *cobra.Command, err error) error {
	if e, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		return fmt.Errorf("--%s %q: %s", e.GetFlag().Name, e.GetValue(), expected(e.GetFlag(), e.Unwrap()))
	}
	if e, ok := errors.AsType[*pflag.ValueRequiredError](err); ok {
		return fmt.Errorf("--%s needs a value", e.GetFlag().Name)
	}
	e, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return err
	}
	name, dashes := e.GetSpecifiedName(), "--"
	meant := name
	if rest := e.GetSpecifiedShortnames(); rest != "" { // It may be a long flag with one dash.
		meant, dashes = rest, "-"
	}
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			names = append(names, f.Name)
		}
	})
	if nearest := words.Nearest(meant, names); nearest != "" && len(meant) > 2 {
		return fmt.Errorf("unknown flag: %s%s; did you mean --%s?", dashes, meant, nearest)
	}
	return fmt.Errorf("unknown flag: %s%s", dashes, name)
}

// expected says how to write the value of a flag that has refused one with err.
func expected(f *pflag.Flag, err error) string {
	switch f.Value.Type() {
	case "bool":
		return "give the flag without a value, or with =true or =false"
	case "int", "int64":
		return "write a whole number, without leading zeros"
	case "uint", "uint64":
		return "write a whole number that is not negative, without leading zeros"
	case "stringSlice":
		return "write a list with commas, such as a,b,c"
	}
	return err.Error()
}
