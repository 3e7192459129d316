package ask

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/internal/sys/command"
	"github.com/conchlock/conch/internal/sys/label"
)

// editHelp describes the commands that change what a lock remembers.
const editHelp = "The command takes the lock for a moment, and waits if somebody holds it. Inside a job that\n" +
	"holds this lock, it uses the job's hold and peer instead. The peer records the request in\n" +
	"its audit log.\n\n" +
	"The exit code is 69 if no peer answers, 73 if the lock was not acquired, 74 if the job's\n" +
	"hold has ended, and 77 if the rules do not allow it.\n"

// authorFlags say who wants a change, for the audit log.
type authorFlags struct{ request conch.Request }

func (f *authorFlags) addAuthor(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.request.Reason, "reason", "", "the reason, recorded in the audit log")
	cmd.Flags().StringVar(&f.request.By, "by", "", "your name, recorded in the audit log (default: user and machine)")
}

func (f *authorFlags) checkAuthor(*cobra.Command, []string) error {
	if f.request.By == "" {
		f.request.By = label.UserAtHost()
	}
	return cmp.Or(algo.CheckText("--by", f.request.By), algo.CheckText("--reason", f.request.Reason))
}

// editOptions are the flags of the commands that read or change what one lock remembers.
type editOptions struct {
	authorFlags
	local settings.Client
	wait  time.Duration
	lock  string      // the first argument
	token conch.Token // of the hold that the environment tells of, or 0
	// holder is the process that has this hold.
	holder int
	// changes is false for a command that only reads.
	changes bool
}

func (o *editOptions) add(cmd *cobra.Command) {
	o.local.Add(cmd)
	o.changes = true
	cmd.Flags().DurationVarP(&o.wait, "wait", "w", 30*time.Second, "how long to wait for the lock and the voters")
	cmd.ValidArgsFunction = settings.CompleteLocks
}

// check finds what is wrong with the flags and the lock, and whether a hold of it is around.
func (o *editOptions) check(cmd *cobra.Command, args []string) (err error) {
	if o.wait <= 0 {
		return fmt.Errorf("--wait %s: it must be positive, because the voters need time to answer", o.wait)
	}
	if o.lock, err = algo.LockName(args[0]); err != nil {
		return err
	}
	for _, line := range strings.Split(os.Getenv(settings.HeldByEnv), "\n") { // The innermost hold comes last.
		if f := strings.SplitN(line, " ", 3); len(f) == 3 && f[2] == o.lock {
			token, _ := strconv.ParseUint(f[1], 10, 64)
			o.holder, _ = strconv.Atoi(f[0])
			o.token = conch.Token(token)
		}
	}
	return o.checkAuthor(cmd, args)
}

// running returns the RunE of a command that makes one call.
func (o *editOptions) running(call func(context.Context, *cobra.Command, *client.Client) error) func(*cobra.Command, []string) error {
	run := o.local.Asking(func(cmd *cobra.Command, c *client.Client) error {
		ctx, cancel := context.WithTimeoutCause(cmd.Context(), o.wait, lateError(o.wait))
		defer cancel()
		err := call(ctx, cmd, c)
		// A hold outlives its peer, and if it is lost, its holder ends this process.
		for retry := exit.NewRetry(); o.mayHaveMoved(err) && command.Inside(o.holder) && retry.Wait(ctx); {
			if again := call(ctx, cmd, c); again == nil || ctx.Err() == nil {
				err = again
			}
		}
		if errors.Is(err, lateError(o.wait)) && answers(cmd.Context(), c) {
			err = fmt.Errorf("lock %q: %w", o.lock, errUnconfirmed)
		}
		switch {
		case o.token != 0 && (errors.Is(err, conch.ErrNotHeld) || errors.Is(err, conch.ErrLost)):
			return exit.With(exit.Lost, fmt.Errorf("lock %q: the job that started this command no longer holds it; to act outside that job, unset %s", o.lock, settings.HeldByEnv))
		case errors.Is(err, conch.ErrNotAcquired) || o.changes && o.token == 0 && errors.Is(err, errUnconfirmed):
			return exit.With(exit.NotAcquired, fmt.Errorf("lock %q was not changed, because it could not be acquired within %s; conch why shows the cause. If a job is running, give a longer --wait", o.lock, o.wait))
		case !o.changes: // A script must not take a note that cannot be read for none.
			return recordsFailed(cmd, c, err, exit.Unknown)
		}
		return recordsFailed(cmd, c, err, exit.False)
	})
	return func(cmd *cobra.Command, args []string) error {
		if err := o.local.TakeOver(o.holder); err != nil {
			return err
		}
		return run(cmd, args)
	}
}

var errUnconfirmed = errors.New("the voters have not answered within --wait; conch status says which are missing")

// answers reports whether the peer answers at all.
func answers(ctx context.Context, c *client.Client) bool {
	_, err := exit.Within(ctx, c.Status)
	return err == nil
}

// mayHaveMoved reports whether a call may have failed because the hold around is on its way to
// another peer.
func (o *editOptions) mayHaveMoved(err error) bool {
	kinds := []error{client.ErrNoPeer, conch.ErrNotHeld, conch.ErrSilent, conch.ErrLost, conch.ErrClosed, client.ErrPeerFailed}
	return o.token != 0 && slices.ContainsFunc(kinds, func(kind error) bool { return errors.Is(err, kind) })
}

// lateError says that a peer has not answered within that time.
type lateError time.Duration

func (e lateError) Error() string { return exit.Late(time.Duration(e)) }

// recordsFailed gives the error of a call about records its exit code, which is failure if the peer
// has refused the call for another reason than its rules.
func recordsFailed(cmd *cobra.Command, c *client.Client, err error, failure int) error {
	if _, coded := errors.AsType[exit.Error](err); coded || err == nil {
		return err
	}
	if cmd.Context().Err() != nil {
		return exit.Interrupted(cmd.Context(), errors.New("interrupted"))
	}
	err = exit.Unprefixed(err)
	if _, late := errors.AsType[lateError](err); late {
		return exit.With(exit.NoPeer, exit.AtPeer(c, err))
	}
	if errors.Is(err, conch.ErrNotAcquired) {
		return exit.With(exit.NotAcquired, err)
	}
	if refused(err) && !errors.Is(err, client.ErrDenied) {
		return exit.With(failure, err)
	}
	return exit.NoAnswer(c, err)
}
