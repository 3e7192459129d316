package ask

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/period"
	"github.com/conchlock/conch/view"
)

// listTime is how long a peer may take to list the jobs. It may have to wait for voters that hang.
const listTime = time.Minute

// jobsOptions are the flags of conch jobs.
type jobsOptions struct {
	viewOptions
	check bool
}

// Jobs returns conch jobs.
func Jobs() *cobra.Command {
	var o jobsOptions
	cmd := &cobra.Command{
		Use:   "jobs [PREFIX]",
		Short: "List the jobs of the cluster, and how their last runs went",
		Long: "List each job that has run with --schedule, --every or --once: its last success and failure,\n" +
			"its next run, how many runs it has missed, and whether it is running or overdue. With\n" +
			"PREFIX, list only the jobs whose lock names begin with it. The command takes no locks.\n\n" +
			"A job with --schedule is overdue if it has not succeeded within --grace of its scheduled\n" +
			"time, unless it is still running. A job with --every is overdue if a whole period has passed\n" +
			"without a success.\n\n" +
			"With --check, the exit code is 1 if a job's last run has failed, a job is overdue, or no job\n" +
			"begins with PREFIX. The exit code is 2 if the list may be incomplete, because too few voters\n" +
			"answer. It is 69 if no peer answers.",
		Example: "  conch jobs\n  conch jobs billing/ --json\n  conch jobs --check",
		Args: cobra.MatchAll(exit.ArgsUpTo(1), func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				o.lock = args[0]
			}
			return algo.CheckText("the prefix", o.lock)
		}),
		RunE: o.local.Asking(o.runJobs),
	}
	o.local.Add(cmd)
	cmd.Flags().BoolVar(&o.json, "json", false, "print JSON")
	cmd.Flags().BoolVar(&o.check, "check", false, "exit with 1 if a job has failed or is overdue, for monitoring")
	cmd.AddCommand(forgetCommand())
	return cmd
}

func (o *jobsOptions) runJobs(cmd *cobra.Command, c *client.Client) error {
	ctx, cancel := context.WithTimeoutCause(cmd.Context(), listTime, lateError(listTime))
	defer cancel()
	list, err := c.Jobs(ctx, o.lock)
	if err != nil {
		if o.check { // Code 1 would say that a job is in trouble.
			return recordsFailed(cmd, c, err, exit.Unknown)
		}
		return recordsFailed(cmd, c, err, exit.False)
	}
	out := bufio.NewWriter(cmd.OutOrStdout())
	switch {
	case o.json:
		err = o.encode(out, &list)
	case len(list.Jobs) == 0 && o.lock != "":
		fmt.Fprintf(out, "no job is known whose name begins with %q\n", o.lock)
	case len(list.Jobs) == 0:
		fmt.Fprintln(out, "no job is known")
	default:
		err = show.Jobs(out, &list)
	}
	if !o.json && list.Incomplete == "" {
		show.Silent(out, &view.View{At: list.At, Silent: list.Silent})
	}
	if err = cmp.Or(err, out.Flush()); err != nil {
		return err
	}
	return o.verdict(&list)
}

// verdict returns the error with which the command ends after it has printed a list.
func (o *jobsOptions) verdict(list *view.Jobs) error {
	var troubles, unknown []string
	for i := range list.Jobs {
		switch j := &list.Jobs[i]; {
		case j.Overdue:
			troubles = append(troubles, j.Name+" is overdue")
		case j.Failing:
			troubles = append(troubles, j.Name+" has failed")
		case lacksSchedule(j):
			unknown = append(unknown, j.Name)
		}
	}
	switch {
	case o.check && len(troubles) > 0 && !list.Stale:
		return exit.With(exit.False, fmt.Errorf("job %s", firstFew(troubles)))
	case list.Incomplete != "":
		return exit.With(exit.Unknown, fmt.Errorf("the list may be incomplete: %s", list.Incomplete))
	case o.check && len(unknown) > 0:
		return exit.With(exit.Unknown, fmt.Errorf("peer %s cannot read the schedule of %s: upgrade it, or ask another peer", list.Peer, firstFew(unknown)))
	case o.check && len(list.Jobs) == 0 && o.lock != "":
		return exit.With(exit.False, fmt.Errorf("no job whose name begins with %q has ever run", o.lock))
	}
	return nil
}

// lacksSchedule reports whether a job has run on a schedule that the peer does not understand.
func lacksSchedule(j *view.Job) bool {
	if j.Success == nil || j.Schedule != "" {
		return false
	}
	_, scheduled := period.Parse(j.Success.Key)
	return scheduled
}

func firstFew(list []string) string {
	const most = 5
	if len(list) > most {
		return fmt.Sprintf("%s, and %d more", strings.Join(list[:most], ", "), len(list)-most)
	}
	return strings.Join(list, ", ")
}

// forgetCommand returns conch jobs forget.
func forgetCommand() *cobra.Command {
	var o editOptions
	var key string
	cmd := &cobra.Command{
		Use:   "forget NAME [KEY]",
		Short: "Let a job run again, or remove its record",
		Long: "Forget that the run with KEY has succeeded, so that it can run again. conch why NAME lists\n" +
			"the keys. Without KEY, remove the whole record of the job: conch jobs no longer lists it, and\n" +
			"the voters free its storage. The lock's note stays.\n\n" + editHelp +
			"It is 1 if there was nothing to forget.",
		Example: "  conch jobs forget invoices 2026-12 --reason 'the prices were wrong'",
		Args: cobra.MatchAll(exit.ArgsUpTo(2, "a lock"), o.check, func(_ *cobra.Command, args []string) error {
			if len(args) == 1 {
				return nil
			}
			key = args[1]
			return conch.CheckKey(key) // An unset variable must not stand for all keys.
		}),
		RunE: o.running(func(ctx context.Context, cmd *cobra.Command, c *client.Client) error {
			found, err := c.Forget(ctx, o.lock, o.token, key, o.request)
			switch {
			case err != nil:
				return err
			case !found && key != "":
				return exit.With(exit.False, fmt.Errorf("lock %q remembers no run with the key %q; conch why lists its keys", o.lock, key))
			case !found:
				return exit.With(exit.False, fmt.Errorf("lock %q remembers no runs", o.lock))
			case key != "":
				return exit.Result(cmd, map[string]any{"lock": o.lock, "key": key}, "%s: %s is forgotten, and can run again\n", o.lock, key)
			}
			return exit.Result(cmd, map[string]any{"lock": o.lock}, "%s: all runs are forgotten\n", o.lock)
		}),
	}
	o.add(cmd)
	o.addAuthor(cmd)
	exit.AddJSON(cmd, "lock and, if one was given, key")
	return cmd
}
