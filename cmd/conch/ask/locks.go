package ask

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/access/rights"
	"github.com/conchlock/conch/internal/jobs/runners"
	"github.com/conchlock/conch/view"
)

// viewOptions are the flags of the commands that show what a peer knows.
type viewOptions struct {
	local settings.Client
	watch bool
	json  bool
	lock  string                                                                             // the argument; empty: all locks
	write func(w io.Writer, v *view.View, lock string, may *rights.Rights, jobs ...view.Job) // of conch locks and conch why
}

func (o *viewOptions) add(cmd *cobra.Command) {
	o.local.Add(cmd)
	cmd.Flags().BoolVar(&o.watch, "watch", false, "print again whenever something changes")
	cmd.Flags().BoolVar(&o.json, "json", false, "print JSON; with --watch, one object per line")
}

// Locks returns conch locks.
func Locks() *cobra.Command {
	o := viewOptions{write: writeLocks}
	cmd := &cobra.Command{
		Use:   "locks",
		Short: "List the locks of the cluster, with their holders and waiters",
		Long: "Print the locks that are held or waited for anywhere in the cluster. The command asks\n" +
			"the peer on this machine, which asks the others. With --watch, print them again whenever\n" +
			"something changes, until interrupted. The exit code is 69 if no peer answers.",
		Args: exit.Args(),
		RunE: o.local.Asking(o.runView),
	}
	o.add(cmd)
	return cmd
}

func writeLocks(w io.Writer, v *view.View, _ string, _ *rights.Rights, _ ...view.Job) {
	show.Locks(w, v)
	show.Silent(w, v)
}

// Why returns conch why.
func Why() *cobra.Command {
	o := viewOptions{write: show.Why}
	cmd := &cobra.Command{
		Use:               "why NAME",
		ValidArgsFunction: settings.CompleteLocks,
		Short:             "Show who holds a lock, and who is waiting for it",
		Long: "Print who holds a lock, since when, with which token, and when its lease ends. Then\n" +
			"print who is waiting, in the order in which they will get the lock, as far as it is\n" +
			"known. If the lock has no holder but cannot be acquired, say why: the lease of a dead\n" +
			"holder may not have ended, or there may be no majority. Peers that do not answer\n" +
			"are listed, too. For a job, print its latest successes, its last failure and its state.\n" +
			"With --watch, print this again whenever any of it changes, until interrupted.\n" +
			"The exit code is 69 if no peer answers.",
		Args: oneLock(&o.lock),
		RunE: o.local.Asking(o.runView),
	}
	o.add(cmd)
	return cmd
}

// runView prints what is known of a lock, or of all.
func (o *viewOptions) runView(cmd *cobra.Command, c *client.Client) error {
	ctx, out := cmd.Context(), cmd.OutOrStdout()
	if o.watch {
		watch := func(ctx context.Context, tell func(sight) error) error { return o.follow(ctx, c, tell) }
		s := newScreen(out)
		return again(cmd, c, watch, func(seen sight) error {
			if o.json {
				return o.encode(out, seen)
			}
			var key, text strings.Builder
			o.print(&key, sight{still(seen.View), stillJobs(seen.Jobs)}, nil)
			o.print(&text, seen, runners.Find(ctx, c.Look, seen.jobs()))
			s.show(key.String(), text.String())
			return nil
		})
	}
	v, jobs, err := lookWithJob(ctx, c, o.lock)
	if err != nil {
		return exit.NoAnswer(c, err)
	}
	seen := sight{&v, jobs}
	if o.json {
		return o.encode(out, seen)
	}
	o.print(show.Fit(out), seen, runners.Find(ctx, c.Look, seen.jobs()))

	// A lock that is in use or remembers something has the name that the user means.
	if len(v.Locks) > 0 {
		return nil
	}
	return exit.SuggestWholeName(cmd, c, o.lock, nil)
}

// countdownPace is how often a watch brings the time left of a reservation up to date.
const countdownPace = 5 * time.Second

// errOutdated ends a watch whose job has changed with time alone.
var errOutdated = errors.New("the state of the job is out of date")

// follow is Client.Watch for a sight. No view tells that a job has become overdue or that its pause has
// ended, so the watch begins anew at such a time.
func (o *viewOptions) follow(ctx context.Context, c *client.Client, tell func(sight) error) error {
	for {
		current, outdate := context.WithCancelCause(ctx)
		timer := time.AfterFunc(math.MaxInt64, func() {
			// Only a watch that has had a view can say that its peer is silent.
			for retry := exit.NewRetry(); current.Err() == nil; retry.Wait(current) {
				if _, err := c.Health(current); err == nil {
					outdate(errOutdated)
				}
			}
		})
		err := c.Watch(current, o.lock, func(v view.View) error {
			seen := o.complete(ctx, c, &v)
			lasts := seen.lasts()
			if !o.json && slices.ContainsFunc(v.Locks, func(l view.Lock) bool { return l.Holder != nil && l.Holder.Reservation != nil }) {
				lasts = min(lasts, countdownPace)
			}
			timer.Reset(lasts)
			return tell(seen)
		})
		timer.Stop()
		if outdate(nil); !errors.Is(err, errOutdated) {
			return err
		}
	}
}

// lasts returns for how long the state of the job stays as it is if nobody takes its lock.
func (s sight) lasts() time.Duration {
	left := time.Duration(math.MaxInt64)
	if s.Jobs == nil {
		return left
	}
	for _, j := range s.Jobs.Jobs {
		at := j.Due
		if j.Pause != nil {
			at = j.Pause.Until
		}
		if !at.IsZero() && (j.Pause != nil || !j.Overdue) {
			left = min(left, max(at.Sub(s.Jobs.At), 100*time.Millisecond))
		}
	}
	return left
}

// sight is what conch locks and conch why show.
type sight struct {
	*view.View
	Jobs *view.Jobs `json:"jobs,omitempty"` // Only conch why has it, with at most one job.
}

// jobs returns the job of the lock, or none.
func (s sight) jobs() []view.Job { return cmp.Or(s.Jobs, new(view.Jobs)).Jobs }

// complete adds the job to the view of a single lock.
func (o *viewOptions) complete(ctx context.Context, c *client.Client, v *view.View) sight {
	if o.lock == "" || v.IsStale() { // A silent peer would only delay the view.
		return sight{View: v}
	}
	return sight{v, jobBeside(ctx, c, o.lock)}
}

func (o *viewOptions) print(out io.Writer, seen sight, crontabs runners.Crontabs) {
	may := o.local.Rights()
	o.write(out, seen.View, o.lock, may, seen.jobs()...)
	show.WhyJob(out, cmp.Or(seen.Jobs, new(view.Jobs)), crontabs, may)
}

// encode prints JSON, in one line if more will follow.
func (o *viewOptions) encode(out io.Writer, v any) error {
	to := json.NewEncoder(out)
	if !o.watch {
		to.SetIndent("", "  ")
	}
	return to.Encode(v)
}
