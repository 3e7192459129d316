package ask

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/sys/outfile"
	"github.com/conchlock/conch/internal/text/words"
	"github.com/conchlock/conch/view"
)

// backupTime is how long a peer may take for a backup or a restore.
const backupTime = time.Hour

// backupOptions are the flags of conch backup and conch restore.
type backupOptions struct {
	authorFlags
	viewOptions
	file       string // the argument
	ahead, yes bool
}

func (o *backupOptions) add(cmd *cobra.Command, run func(context.Context, *cobra.Command, *client.Client) error) {
	o.local.Add(cmd)
	o.addAuthor(cmd)
	cmd.Args = cobra.MatchAll(exit.Args("a file"), o.checkAuthor, func(_ *cobra.Command, args []string) error {
		if o.file = args[0]; o.file == "" {
			return errors.New("the name of the file is empty")
		}
		return nil
	})
	cmd.RunE = o.local.Asking(func(cmd *cobra.Command, c *client.Client) error {
		if _, err := exit.Within(cmd.Context(), c.Status); err != nil {
			return exit.NoAnswer(c, err)
		}
		ctx, cancel := context.WithTimeoutCause(cmd.Context(), backupTime, lateError(backupTime))
		defer cancel()
		return recordsFailed(cmd, c, run(ctx, cmd, c), exit.False)
	})
}

// Backup returns conch backup.
func Backup() *cobra.Command {
	var o backupOptions
	cmd := &cobra.Command{
		Use:   "backup FILE",
		Short: "Save the notes and job records of the cluster to a file",
		Long: "Save the notes and job records of a running cluster to FILE, or to standard output if FILE\n" +
			"is -. The backup has everything that was stored before the command started. If too few\n" +
			"voters answer to be sure of that, the command fails and does not change FILE. It takes no\n" +
			"locks.\n\n" +
			"The exit code is 1 if the backup has failed, 69 if no peer answers, and 77 if the rules do\n" +
			"not let you see all locks.",
		Example: "  conch backup /var/backups/conch.backup",
	}
	cmd.Annotations = map[string]string{exit.Stream: ""}
	o.add(cmd, o.runBackup)
	exit.AddJSON(cmd, "file, and the number of locks")
	return cmd
}

func (o *backupOptions) runBackup(ctx context.Context, cmd *cobra.Command, c *client.Client) error {
	var locks int
	save := func(w io.Writer) (err error) {
		locks, err = c.Backup(ctx, w, o.request)
		return err
	}
	var regular bool
	var err error
	if o.file == "-" {
		err = save(cmd.OutOrStdout())
	} else {
		regular, err = writeBackup(o.file, save)
		exit.HoldsNothing(ctx)
	}
	if err != nil {
		return err
	}
	if !regular { // It may be the standard output.
		exit.Ignored(cmd, "without a regular file: nothing is printed but the backup, which is JSON itself", "json")
		return nil
	}
	return exit.Result(cmd, map[string]any{"file": o.file, "locks": locks}, "%s: saved the records of %s\n", o.file, words.Count(locks, "lock"))
}

// writeBackup writes an output, of which see outfile.File. Only this user can read a regular file.
func writeBackup(path string, write func(io.Writer) error) (regular bool, err error) {
	f, err := outfile.Create(path, 0o600)
	if err != nil {
		return false, fmt.Errorf("%s cannot be written: %w", path, cmp.Or(errors.Unwrap(err), err))
	}
	defer f.Discard()
	if err := write(f); err != nil {
		return false, err
	}
	return f.Target() != "", f.Commit()
}

// Restore returns conch restore.
func Restore() *cobra.Command {
	var o backupOptions
	cmd := &cobra.Command{
		Use:   "restore FILE",
		Short: "Restore notes and job records from a backup",
		Long: "Restore a file that conch backup has written, or standard input if FILE is -, into a running\n" +
			"cluster. All voters must be up. A damaged file changes nothing.\n\n" +
			"The command adds missing job records and notes, including those that were removed on purpose\n" +
			"since the backup. It replaces nothing, so you can repeat it. Afterwards, all tokens are\n" +
			"higher than those of the saved cluster.\n\n" +
			"The exit code is 1 if the restore has failed, 69 if no peer answers, 73 if some locks were\n" +
			"skipped because they stayed in use for 15 s, and 77 if the rules do not let you take all\n" +
			"locks.",
		Example: "  conch restore /var/backups/conch.backup",
	}
	o.add(cmd, o.runRestore)
	cmd.Flags().BoolVar(&o.json, "json", false, "print JSON")
	cmd.Flags().BoolVar(&o.ahead, "ahead-of-clock", false, "accept tokens that are ahead of the clock, because a clock of the saved cluster was wrong")
	cmd.Flags().BoolVar(&o.yes, "yes", false, "do not ask for confirmation")
	return cmd
}

// confirmAhead explains --ahead-of-clock, and asks whether to go on.
func (o *backupOptions) confirmAhead(cmd *cobra.Command) error {
	fmt.Fprintln(show.Fit(cmd.ErrOrStderr()), "The tokens of this cluster will stay ahead of the clock, and that cannot be undone. "+
		"A cluster that later replaces this one starts from the clock, so resources refuse its tokens until you restore a backup there, too. "+
		"For the same reason, conch voters recover needs --floor from now on.")
	switch {
	case o.yes:
		return nil
	case o.file == "-":
		return errors.New("nothing was changed: the standard input has the backup, so confirm with --yes")
	}
	return askYes(cmd)
}

func (o *backupOptions) runRestore(ctx context.Context, cmd *cobra.Command, c *client.Client) error {
	restore := c.Restore
	if o.ahead {
		if err := o.confirmAhead(cmd); err != nil {
			return err
		}
		restore = c.RestoreAheadOfClock
	} else {
		exit.Ignored(cmd, "without --ahead-of-clock", "yes")
	}
	var from io.Reader
	if o.file == "-" {
		from, o.file = input(cmd), "the standard input"
	} else {
		f, err := os.Open(o.file)
		if err != nil {
			return err
		}
		defer f.Close()
		from = f
	}
	r, err := restore(ctx, from, o.request)
	switch {
	case errors.Is(err, conch.ErrBadBackup):
		return fmt.Errorf("%s: %w; nothing was changed", o.file, errors.Unwrap(err))
	case err != nil && r.Changed+r.Unchanged+len(r.Busy) == 0:
		return err
	case o.json:
		return cmp.Or(err, o.encode(cmd.OutOrStdout(), &r))
	}
	tellRestored(cmd.OutOrStdout(), &r)
	return err
}

func tellRestored(out io.Writer, r *view.Restored) {
	switch {
	case r.Changed+len(r.Busy) == 0 && r.Unchanged == 0:
		fmt.Fprintln(out, "nothing to restore: the backup has no records")
	case r.Changed+len(r.Busy) == 0:
		fmt.Fprintf(out, "nothing to restore: the cluster already has the records of the backup's %s\n", words.Count(r.Unchanged, "lock"))
	case r.Unchanged == 0:
		fmt.Fprintf(out, "restored the records of %s\n", words.Count(r.Changed, "lock"))
	default:
		fmt.Fprintf(out, "restored the records of %s; the cluster already had those of %d more\n", words.Count(r.Changed, "lock"), r.Unchanged)
	}
	for _, lock := range r.Kept {
		fmt.Fprintf(out, "%s keeps its current note, which differs from the one in the backup\n", lock)
	}
	for _, lock := range r.Busy {
		fmt.Fprintf(out, "%s is in use, and was not restored\n", lock)
	}
}
