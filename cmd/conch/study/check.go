package study

import (
	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/lab/check"
)

// Check returns conch check.
func Check() *cobra.Command {
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "check DIR",
		Short: "Check the traces in a directory: was mutual exclusion kept?",
		Long: "Check the traces in a directory: did each lock have at most one holder at a time, or, if\n" +
			"shared, no more than it has room for? Did the fencing tokens grow, was every request\n" +
			"answered, and did the links keep their promises? The exit code is 0 if the run was\n" +
			"sound, 1 if it was not, and 2 if this cannot be determined.",
		Args: exit.Args("the directory of a run"),
		RunE: func(cmd *cobra.Command, args []string) error {
			verdict, err := check.Dir(args[0])
			if err != nil {
				return exit.With(exit.Unknown, err)
			}
			if asJSON {
				err = printJSON(cmd.OutOrStdout(), verdict)
			} else {
				err = verdict.WriteText(cmd.OutOrStdout())
			}
			if err != nil {
				return err
			}
			return verdictError(verdict)
		},
	}
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the verdict as JSON")
	return cmd
}

// verdictError turns a verdict into an exit code; the text has been printed.
func verdictError(r *check.Report) error {
	switch r.Verdict {
	case check.True:
		return nil
	case check.False:
		return exit.With(exit.False, nil)
	}
	return exit.With(exit.Unknown, nil)
}
