package ask

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/text/words"
)

// Note returns conch note.
func Note() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "note",
		Short: "Read, set or remove the note of a lock",
		Long: fmt.Sprintf("A lock keeps a note of up to %d bytes from one holder to the next, such as how far a\n"+
			"job has got. A majority of the voters stores it.", conch.MaxNote),
		Example: "  conch lock import -c './import --after \"$(conch note get import)\" | conch note set import'",
		Args:    exit.Args(),
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(noteGet(), noteSet(), noteRemove())
	return cmd
}

// noteKeys completes the help of --json.
const noteKeys = "lock, note (as text; left out unless it is UTF-8) and base64"

// printNote prints a note as JSON. Without --json it prints nothing.
func printNote(cmd *cobra.Command, lock string, note []byte) error {
	value := map[string]any{"lock": lock, "base64": base64.StdEncoding.EncodeToString(note)}
	if utf8.Valid(note) {
		value["note"] = string(note)
	}
	return exit.Result(cmd, value, "")
}

// setNote replaces the note, or removes it.
func (o *editOptions) setNote(ctx context.Context, cmd *cobra.Command, c *client.Client, note []byte) error {
	if err := c.SetNote(ctx, o.lock, o.token, note, o.request); err != nil {
		return err
	}
	return printNote(cmd, o.lock, note)
}

func noteGet() *cobra.Command {
	var o editOptions
	cmd := &cobra.Command{
		Use:   "get NAME",
		Short: "Print the note of a lock",
		Long: "Print the note of a lock, byte for byte. At a terminal, control characters are escaped.\n" +
			"The command does not take the lock. Inside a job that holds this lock, it prints the note\n" +
			"as that job sees it.\n\n" +
			"The exit code is 1 if the lock has no note, and 2 if that is not known because too few\n" +
			"voters answer. It is 69 if no peer answers, 74 if the job's hold has ended,\n" +
			"and 77 if the rules do not allow it.",
		Args: cobra.MatchAll(exit.Args("a lock"), o.check),
		RunE: o.running(func(ctx context.Context, cmd *cobra.Command, c *client.Client) error {
			note, err := c.Note(ctx, o.lock, o.token)
			switch out := cmd.OutOrStdout(); {
			case err != nil:
			case exit.JSON(cmd):
				if err = printNote(cmd, o.lock, note); err == nil && len(note) == 0 {
					err = exit.With(exit.False, nil)
				}
			case len(note) == 0 && show.IsTerminal(out):
				err = exit.With(exit.False, fmt.Errorf("lock %q has no note", o.lock))
			case len(note) == 0:
				err = exit.With(exit.False, nil)
			case show.IsTerminal(out):
				_, err = fmt.Fprintln(out, words.Quote(strings.TrimSuffix(string(note), "\n")))
			default:
				_, err = out.Write(note)
			}
			return err
		}),
	}
	o.add(cmd)
	o.changes = false
	exit.AddJSON(cmd, noteKeys)
	return cmd
}

func noteSet() *cobra.Command {
	var o editOptions
	var note []byte
	set := o.running(func(ctx context.Context, cmd *cobra.Command, c *client.Client) error {
		return o.setNote(ctx, cmd, c, note)
	})
	cmd := &cobra.Command{
		Use:   "set NAME [TEXT | -]",
		Short: "Replace the note of a lock",
		Long: "Replace the note of a lock with TEXT. If TEXT is - or missing, read the note from standard\n" +
			"input. Once the command has succeeded, no later holder sees an older note.\n\n" + strings.TrimSpace(editHelp),
		Example: "  conch note set import 2026-12-18",
		Args:    cobra.MatchAll(exit.ArgsUpTo(2, "a lock"), o.check),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if note, err = readNote(cmd, args[1:]); err != nil {
				return err
			}
			return set(cmd, args)
		},
	}
	o.add(cmd)
	o.addAuthor(cmd)
	exit.AddJSON(cmd, noteKeys)
	return cmd
}

// readNote returns the note that an argument gives, or the standard input for "-" or no argument.
func readNote(cmd *cobra.Command, args []string) (note []byte, err error) {
	if len(args) > 0 && args[0] != "-" {
		note = []byte(args[0])
	} else if note, err = io.ReadAll(io.LimitReader(input(cmd), conch.MaxNote+1)); err != nil {
		return nil, err
	}
	switch {
	case len(note) == 0: // The program that was to produce it may have failed.
		return nil, exit.Usage("the note is empty, so nothing was changed; to remove a note, use conch note rm")
	case len(note) > conch.MaxNote:
		return nil, exit.Usage("the note has more than %d bytes; store the data elsewhere, and put its location in the note", conch.MaxNote)
	}
	return note, nil
}

// input returns the standard input. Reading it ends at an interrupt.
func input(cmd *cobra.Command) io.Reader {
	r, w := io.Pipe()
	stop := context.AfterFunc(cmd.Context(), func() { w.CloseWithError(exit.Interrupted(cmd.Context(), errors.New("interrupted"))) })
	go func() {
		defer stop()
		_, err := io.Copy(w, cmd.InOrStdin())
		w.CloseWithError(err)
	}()
	return r
}

func noteRemove() *cobra.Command {
	var o editOptions
	cmd := &cobra.Command{
		Use:   "rm NAME",
		Short: "Remove the note of a lock",
		Long:  "Remove the note of a lock, if it has one. The records of its jobs stay.\n\n" + strings.TrimSpace(editHelp),
		Args:  cobra.MatchAll(exit.Args("a lock"), o.check),
		RunE: o.running(func(ctx context.Context, cmd *cobra.Command, c *client.Client) error {
			return o.setNote(ctx, cmd, c, nil)
		}),
	}
	o.add(cmd)
	o.addAuthor(cmd)
	exit.AddJSON(cmd, noteKeys)
	return cmd
}
