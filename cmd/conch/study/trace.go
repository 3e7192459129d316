package study

import (
	"io"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/lab/export"
	"github.com/conchlock/conch/internal/lab/history"
)

// Trace returns conch trace.
func Trace() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "trace FORMAT DIR",
		Short: "Convert the traces in a directory for other programs",
		Args:  cobra.ArbitraryArgs,
		RunE: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return exit.Usage("name a format: shiviz or perfetto")
			}
			return exit.Usage("unknown format %q: use shiviz or perfetto", args[0])
		},
	}
	cmd.AddCommand(
		exportCommand("shiviz", "Write a log for ShiViz, with vector clocks",
			"Write a log for ShiViz, with a vector clock for each event, computed from the traces.\n"+
				"Open the file in ShiViz, or paste its contents. Its first line is the parser expression:\n  "+export.ShiVizParser,
			func(w io.Writer, _ string, m *history.Merger) error { return export.ShiViz(w, m) }),
		exportCommand("perfetto", "Write a timeline for ui.perfetto.dev or chrome://tracing",
			"Write a timeline as JSON in the Trace Event Format, for ui.perfetto.dev or\n"+
				"chrome://tracing. Each peer is a process with its steps and with arrows for messages.\n"+
				"Each lock has a track that shows when the peer waited for it and held it. Times are in\n"+
				"microseconds since the beginning of the run, by each peer's own clock.",
			func(w io.Writer, dir string, m *history.Merger) error {
				begin, err := runBegin(dir)
				if err != nil {
					return err
				}
				return export.Perfetto(w, m, begin)
			}),
	)
	return cmd
}

// exportCommand returns a command that writes the traces in one format.
func exportCommand(format, short, long string, write func(w io.Writer, dir string, m *history.Merger) error) *cobra.Command {
	var output string
	var asJSON bool
	cmd := &cobra.Command{
		Use:   format + " DIR",
		Short: short,
		Long:  long,
		Args:  exit.Args("the directory of a run"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if asJSON {
				if output == "" {
					return exit.Usage("--json needs -o FILE, because both would print to the standard output")
				}
				if err := checkBeside(cmd.OutOrStdout(), output); err != nil {
					return err
				}
			}
			result := written{Files: []string{output}}
			commit := func() error { return nil }
			var w io.Writer = cmd.OutOrStdout()
			if cmd.Flags().Changed("output") {
				out, err := createOutput("-o", output)
				if err != nil {
					return err
				}
				defer out.discard()
				w, commit = out, out.commit
			}
			events, err := history.MergeDir(args[0], false)
			if err != nil {
				return err
			}
			if err := write(w, args[0], events); err != nil {
				return err
			}
			if problems := events.Problems(); len(problems) > 0 {
				result.warn(cmd.ErrOrStderr(), "the traces have gaps, so the output may have gaps, too: %v; conch check %s reports all problems", problems[0], args[0])
			}
			if err := commit(); err != nil || !asJSON {
				return err
			}
			return result.print(cmd.OutOrStdout())
		},
	}
	cmd.Annotations = map[string]string{exit.Stream: ""}
	cmd.Flags().StringVarP(&output, "output", "o", "", "file to write (default: standard output)")
	cmd.Flags().BoolVar(&asJSON, "json", false, "with -o: "+writtenUsage)
	return cmd
}
