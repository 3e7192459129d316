package ask

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/internal/text/age"
	"github.com/conchlock/conch/internal/text/words"
)

// pruneOptions are the flags of conch prune.
type pruneOptions struct {
	authorFlags
	local    settings.Client
	what     conch.Pruning
	all, yes bool
}

// Prune returns conch prune.
func Prune() *cobra.Command {
	var o pruneOptions
	cmd := &cobra.Command{
		Use:   "prune PREFIX",
		Short: "Remove the notes or old job records of many locks",
		Long: "Remove the notes, or the records of jobs that have not run for some time, of all locks whose\n" +
			"names begin with PREFIX. A job without its record runs again, even for a key that it has\n" +
			"done. Paused jobs stay, and so do jobs that have entered or left a crontab within that time.\n\n" +
			"A lock that was released while a voter was down can leave an empty record of about 100 bytes.\n" +
			"--released removes only those, and needs all voters. Their room is free a few TTLs later.\n\n" +
			"The command shows how many match, and asks. Without a terminal it needs --yes. It takes each\n" +
			"lock for a moment, and the peer records the request in its audit log.\n\n" +
			"The exit code is 1 if nothing matches, 69 if no peer answers, 73 if some locks were in use,\n" +
			"and 77 if the rules do not allow it.",
		Example: "  conch prune bill- --notes\n  conch prune invoice/ --jobs --older-than 90d\n  conch prune --all --released",
		Args:    cobra.MatchAll(exit.ArgsUpTo(1), o.check, o.checkAuthor),
		RunE:    o.local.Asking(o.run),
	}
	o.local.Add(cmd)
	o.addAuthor(cmd)
	cmd.Flags().BoolVar(&o.what.Notes, "notes", false, "remove notes")
	cmd.Flags().BoolVar(&o.what.Jobs, "jobs", false, "remove the records of jobs")
	cmd.Flags().BoolVar(&o.what.Released, "released", false, "remove the empty records of released locks")
	cmd.Flags().DurationVar(&o.what.OlderThan, "older-than", 0, "with --jobs: keep those that have run within this time, such as 90d")
	cmd.Flags().BoolVar(&o.all, "all", false, "select all locks, instead of a prefix")
	cmd.Flags().BoolVar(&o.yes, "yes", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&o.what.DryRun, "dry-run", false, "only show how many match")
	exit.AddJSON(cmd, "removed and busy, or matches for --dry-run")
	return cmd
}

func (o *pruneOptions) check(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		o.what.Prefix = args[0]
	}
	switch aged := cmd.Flags().Changed("older-than"); {
	case o.all && len(args) > 0:
		return errors.New("give either a prefix or --all")
	case !o.all && o.what.Prefix == "": // An unset variable must not stand for all locks.
		return errors.New("name a prefix, as in conch prune bill- --notes, or give --all")
	case o.what.Notes && o.what.Jobs, o.what.Released == (o.what.Notes || o.what.Jobs):
		return errors.New("give one of --notes, --jobs and --released")
	case o.yes && o.what.DryRun:
		return errors.New("give either --yes or --dry-run")
	case !o.what.Jobs && aged:
		return errors.New("--older-than goes with --jobs, because released locks and notes have no age")
	case o.what.Jobs && (!aged || o.what.OlderThan < 0):
		return errors.New("--jobs needs an age, such as --older-than 90d; 0s selects all jobs with the prefix")
	}
	return algo.CheckText("the prefix", o.what.Prefix)
}

func (o *pruneOptions) run(cmd *cobra.Command, c *client.Client) error {
	count, err := o.count(cmd.Context(), c)
	switch {
	case err != nil:
		return recordsFailed(cmd, c, err, exit.Unknown)
	case count == 0 && strings.HasSuffix(o.what.Prefix, "*"):
		return fmt.Errorf("found %s; a prefix is no pattern, so leave out the *", o.selection(0))
	case count == 0:
		return fmt.Errorf("found %s", o.selection(0))
	case o.what.DryRun:
		return exit.Result(cmd, map[string]any{"matches": count}, "Found %s.\n", o.selection(count))
	}
	if err := o.confirm(cmd, count); err != nil {
		return err
	}
	pruned, err := c.Prune(cmd.Context(), o.what, o.request)
	if err != nil {
		return recordsFailed(cmd, c, err, exit.False)
	}
	if err := exit.Result(cmd, pruned, "Removed %s.\n", o.counted(pruned.Removed)); err != nil || pruned.Busy == 0 {
		return err
	}
	return exit.With(exit.NotAcquired, fmt.Errorf("kept %s whose locks could not be acquired: repeat the command when they are free", o.counted(pruned.Busy)))
}

// count returns how many notes or records match.
func (o *pruneOptions) count(ctx context.Context, c *client.Client) (int, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, listTime, lateError(listTime))
	defer cancel()
	dry := o.what
	dry.DryRun = true
	found, err := c.Prune(ctx, dry, o.request)
	return found.Removed, err
}

// confirm says what will be lost, and asks unless --yes was given.
func (o *pruneOptions) confirm(cmd *cobra.Command, count int) error {
	losses := "This removes " + o.selection(count) + "."
	switch {
	case o.what.Released:
		losses += " Nothing is lost, but a --try can fail in the moment for which its lock is taken."
	case o.what.Jobs:
		losses += " These jobs can then run again, even for keys that they have done."
	default:
		losses += " A job that keeps its progress in a note will start over."
	}
	return confirm(cmd, losses, o.yes, exit.False)
}

// counted returns a text such as "3 notes".
func (o *pruneOptions) counted(n int) string {
	noun := "note"
	if o.what.Jobs {
		noun = "job record"
	} else if o.what.Released {
		noun = "empty record"
	}
	if n == 0 {
		return "no " + noun + "s"
	}
	return words.Count(n, noun)
}

// selection is like counted, and adds what the flags select.
func (o *pruneOptions) selection(n int) string {
	text := o.counted(n)
	if o.what.OlderThan > 0 {
		text += " older than " + age.Exact(o.what.OlderThan)
	}
	if !o.all {
		text += fmt.Sprintf(" with the prefix %q", o.what.Prefix)
	}
	return text
}
