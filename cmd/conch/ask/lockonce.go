package ask

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/command"
	"github.com/conchlock/conch/view"
)

// onceFlags say that a command is to succeed once, and for what.
type onceFlags struct {
	every    days
	at       timeOfDay
	once     string
	codeDone int
	key      string // of the run; empty: the command runs however often
}

func (o *onceFlags) add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.Var(&o.every, "every", "run the command only if it has not succeeded yet in this period of the UTC clock, such as 24h or 7d, on any machine")
	f.Var(&o.at, "at", "with --every: when the periods begin, in UTC; those of 7d begin on Mondays")
	f.StringVar(&o.once, "once", "", "run the command only if it has not succeeded yet with this KEY, on any machine; the last 100 keys are remembered")
	f.Lookup("every").DefValue = "0" // The help omits a default of 0.
	f.IntVar(&o.codeDone, "code-done", exit.OK, "exit code if --every or --once finds that it has succeeded already")
}

// check finds what is wrong with the flags, and fixes the period: whoever waits until the
// next one has begun does not run in that.
func (o *onceFlags) check(cmd *cobra.Command) (err error) {
	every, at, once := cmd.Flags().Changed("every"), cmd.Flags().Changed("at"), cmd.Flags().Changed("once")
	switch {
	case once && o.once == "--":
		return exit.Usage("--once needs a key before --, as in: --once 2026-12 -- CMD ARGS")
	case once && every:
		return exit.Usage("--once and --every contradict each other: use only one")
	case at && !every:
		return exit.Usage("--at says when the periods of --every begin, and --every is missing")
	case every:
		if o.key, err = conch.Period(time.Now(), time.Duration(o.every), time.Duration(o.at)); err != nil {
			return exit.Usage("--every: %w", err)
		}
	case once:
		if err = conch.CheckKey(o.once); err != nil {
			return exit.Usage("--once: %w", err)
		}
		o.key = o.once
	default:
		exit.Ignored(cmd, "without --every or --once", "code-done")
	}
	return nil
}

// slowTime is how long voters may take to say whether something is done before the user hears
// that they are asked.
const slowTime = 2 * time.Second

// isOurs reports whether this command has the lock, and waits to hear whether it is to run.
func isOurs(l *view.Lock) bool { return l.Holder != nil && l.Holder.Peer == "" }

// slow returns an option that tells the user if voters do not say whether the command is to run,
// until end is called. Others cannot get the lock meanwhile.
func (o *onceFlags) slow(say func(string)) (_ conch.Option, end func()) {
	timer := time.AfterFunc(time.Hour, func() {
		say(fmt.Sprintf("waiting for voters that know whether %q is done; conch peers shows which are missing", o.key))
	})
	timer.Stop()
	return conch.WithProgress(func(_ int, l view.Lock) {
		if isOurs(&l) {
			timer.Reset(slowTime)
		}
	}), func() { timer.Stop() }
}

// done ends a command that was not run since there is nothing left to do.
func (o *onceFlags) done(out io.Writer, err error) error {
	if show.IsTerminal(out) {
		fmt.Fprintln(out, unprefixed(err).Error())
	}
	return exit.With(o.codeDone, nil)
}

// complete records that a command has succeeded, if it has. It says whether that was in
// vain: the command has done its work, whatever becomes of the hold.
func (o *onceFlags) complete(ctx context.Context, hold *held, r command.Result, say func(string)) (failed bool) {
	if o.key == "" || r.Code != 0 || r.Lost || r.Err != nil {
		return false
	}
	err := hold.Complete(ctx)
	if err != nil {
		say(unprefixed(err).Error())
	}
	return err != nil
}

// days is a duration that may be in days.
type days time.Duration

func (d *days) String() string { return time.Duration(*d).String() }
func (d *days) Type() string   { return "duration" }

func (d *days) Set(text string) error {
	if n, ok := strings.CutSuffix(text, "d"); ok {
		if n, err := strconv.ParseUint(n, 10, 12); err == nil {
			*d = days(time.Duration(n) * 24 * time.Hour)
			return nil
		}
	}
	parsed, err := time.ParseDuration(text)
	if err != nil {
		return errors.New("write a time such as 24h, 90m or 7d")
	}
	*d = days(parsed)
	return nil
}

// timeOfDay is a time since midnight, written HH:MM.
type timeOfDay time.Duration

func (t *timeOfDay) String() string {
	return time.Time{}.Add(time.Duration(*t)).Format("15:04")
}
func (t *timeOfDay) Type() string { return "HH:MM" }

func (t *timeOfDay) Set(text string) error {
	at, err := time.Parse("15:04", text)
	if err != nil {
		return errors.New("write a time of day in UTC, such as 03:00")
	}
	*t = timeOfDay(at.Sub(at.Truncate(24 * time.Hour)))
	return nil
}
