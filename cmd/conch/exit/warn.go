package exit

import (
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/access/secret"
)

// Warn prints a warning on stderr. It is for harmless mistakes, which change neither the
// output nor the exit code. A mistake that would give a wrong result is an error: see [Usage].
func Warn(cmd *cobra.Command, format string, args ...any) {
	message := secret.Hide(fmt.Sprintf(format, args...))
	if events(cmd) {
		show.Event{Kind: "warning", Message: message}.Print(cmd.ErrOrStderr())
		return
	}
	fmt.Fprintf(show.Fit(cmd.ErrOrStderr()), "conch: warning: %s\n", message)
}

// Ignored warns about each of the flags that the user has given. The reason completes the
// sentence "--flag has no effect".
func Ignored(cmd *cobra.Command, reason string, flags ...string) {
	for _, flag := range flags {
		if cmd.Flags().Changed(flag) {
			Warn(cmd, "--%s has no effect %s", flag, reason)
		}
	}
}

// checkTyped looks at the flags as they were typed. It finds a value that a later value of the same
// flag replaces, and a value that is the next flag.
func checkTyped(cmd *cobra.Command, args []string) error {
	if cmd.DisableFlagParsing { // A shell is asking for completions.
		return nil
	}
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.SetNormalizeFunc(cmd.Flags().GetNormalizeFunc())
	flags.AddFlagSet(cmd.Flags())
	seen := make(map[string]string)
	return flags.ParseAll(args, func(f *pflag.Flag, value string) error {
		_, list := f.Value.(pflag.SliceValue)
		if earlier, ok := seen[f.Name]; ok && !list && earlier != value {
			Warn(cmd, "--%s %q has no effect: the flag is given again, as %q", f.Name, earlier, value)
		}
		seen[f.Name] = value
		return checkSwallowed(cmd, f, value, args)
	})
}
