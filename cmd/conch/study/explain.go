package study

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/lab/report"
	"github.com/conchlock/conch/internal/lab/report/story"
)

// Explain returns conch explain.
func Explain() *cobra.Command {
	var lock string
	var entry int
	var asJSON, following bool
	cmd := &cobra.Command{
		Use:   "explain DIR",
		Short: "Explain why a peer entered when it did, and what it waited for",
		Long: "Explain an entry: why it was this peer's turn; which messages led to the entry, in\n" +
			"causal order, each with its Lamport time, the milliseconds since the request, and the\n" +
			"reason why it was sent; and what the peer waited for, part by part.\n\n" +
			"With --follow, explain the last entry in the traces, and then every new one as soon as\n" +
			"its history has been written, until interrupted. This keeps the last 8 to 16 MB of the\n" +
			"traces in memory, and covers all locks unless --lock names one.\n\n" +
			"With --json, print one object or, with --follow, one per line. Its keys are entry, lock,\n" +
			"peer, token, request (its stamp), asked and entered (FILE:LINE), waited_ns, between (the\n" +
			"tokens of the holds in between), because; rows (clock, since_ns, peer, clauses with did,\n" +
			"why, and events with event, line, message); parts (kind, from_ns, took_ns, peer, other,\n" +
			"token, message, id, why, begin, end, text, largest, skewed), which add up to waited_ns;\n" +
			"and story, the lines of the text.",
		Args: exit.Args("the directory of a run"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if entry < 1 {
				return exit.Usage("--entry %d: entries are counted from 1", entry)
			}
			if following {
				from := 0
				if cmd.Flags().Changed("entry") {
					from = entry
				}
				f := &follow{lock: lock, asJSON: asJSON, kept: followKept, out: cmd.OutOrStdout(), problems: cmd.ErrOrStderr()}
				return f.run(cmd.Context(), args[0], from)
			}
			return explain(cmd, args[0], lock, entry, asJSON)
		},
	}
	cmd.Flags().StringVar(&lock, "lock", "", "name of the lock (default: the only one in the traces)")
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the explanation as JSON")
	cmd.Flags().BoolVar(&following, "follow", false, "explain every entry of running peers from now on")
	cmd.Flags().IntVar(&entry, "entry", 1, "number of the entry, in the order of the lock's tokens; with --follow, the first one to explain")
	return cmd
}

// explain tells one entry.
func explain(cmd *cobra.Command, dir, lock string, entry int, asJSON bool) error {
	s, _, problem, err := report.Explain(dir, lock, entry)
	problem = suspect(dir, problem)
	if err != nil {
		return blame(err, problem)
	}
	if problem != nil {
		fmt.Fprintf(cmd.ErrOrStderr(), "conch: the traces have gaps, so this explanation may have gaps, too: %v\n", problem)
	}
	if asJSON {
		return printJSON(cmd.OutOrStdout(), asJSONStory(s))
	}
	return printStory(cmd.OutOrStdout(), s, legend)
}

// suspect says where to read on about a problem with the traces in a directory, if there is one.
func suspect(dir string, problem error) error {
	if problem == nil {
		return nil
	}
	return fmt.Errorf("%w; conch check %s says what else is wrong", problem, dir)
}

// blame adds to an error that something is not in the traces what is wrong with
// these: that may be why.
func blame(err, problem error) error {
	if err == nil || problem == nil {
		return err
	}
	return fmt.Errorf("%w; but the traces have gaps: %w", err, problem)
}

// legend says how to read a story.
const legend = "In each line: the Lamport time, the time since the request, what happened, and why."

// printStory writes a story as text, below an introduction.
func printStory(w io.Writer, s *story.Story, intro string) error {
	_, err := fmt.Fprintf(w, "%s\n%s\n", intro, strings.Join(s.Lines(), "\n"))
	return err
}

// storyJSON is a story with its lines.
type storyJSON struct {
	*story.Story
	Lines []string `json:"story"`
}

func asJSONStory(s *story.Story) storyJSON { return storyJSON{s, s.Lines()} }
