package lock

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/cron/chain"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/sys/backoff"
	"github.com/conchlock/conch/internal/sys/clock"
	"github.com/conchlock/conch/internal/sys/command"
)

// With these arguments, conch starts itself again beside a command. People see them in the list of
// processes, and have no use for them.
const (
	keeperCommand  = "lock-keeper"  // ends the command if conch lock is stopped or killed
	copierCommand  = "lock-output"  // passes on what background processes print after --keep-output
	checkerCommand = "lead-checker" // runs --health-cmd
)

// KeepJob is the keeper, the copier or the checker of a command. It returns only if the
// arguments of this process say something else.
func KeepJob(args []string) {
	var err error
	switch {
	case slices.Equal(args, []string{keeperCommand}):
		err = command.Keep()
	case slices.Equal(args, []string{copierCommand}):
		err = command.Copy()
	case len(args) > 0 && args[0] == checkerCommand:
		err = command.ServeChecks([]string{keeperCommand})
	default:
		return
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "conch %s: %v\n", args[0], err)
		os.Exit(exit.Misused)
	}
	os.Exit(exit.OK)
}

// commandFlags say how a command is run while a lock is held.
type commandFlags struct {
	shell       bool
	commandOnly bool
	signalGroup bool
	killAfter   time.Duration
	onAsk       string
}

func (f *commandFlags) add(cmd *cobra.Command) {
	set := cmd.Flags()
	set.SetInterspersed(true)
	cmd.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if cmd.Flags().NArg() > 1 { // it is likely a flag of the command
			return missingDashes(cmd, cmd.Flags().Arg(0))
		}
		return err
	})

	set.BoolVarP(&f.shell, "shell", "c", false, "run the command in a shell; put the whole command in quotes, which needs no --")
	set.BoolVar(&f.commandOnly, "command-only", false, "do not wait for the command's background processes")
	set.BoolVar(&f.signalGroup, "signal-group", false, "pass signals on to the command's whole process group at once, even to workers")
	set.DurationVar(&f.killAfter, "kill-after", command.DefaultKillAfter, "longest time between SIGTERM and SIGKILL")
	set.StringVar(&f.onAsk, "on-ask", "", "signal for the command after conch ask, such as TERM")
}

// askSignal returns the signal of --on-ask, or 0 without the flag.
func (f *commandFlags) askSignal() (syscall.Signal, error) {
	if f.onAsk == "" {
		return 0, nil
	}

	sig, err := command.ParseSignal(f.onAsk)
	if err != nil {
		return 0, exit.Usage("--on-ask: %w", err)
	}
	return sig, nil
}

// resolve finds the command, so that nobody waits for a lock in order to learn of a typing mistake. It
// completes spec with what the flags and the request say.
func (f *commandFlags) resolve(t teller, r request, words []string, spec command.Spec) (*subprocess, error) {
	exit.ListenAsJob(t.cmd.Context())
	if !command.HasSignals && t.cmd.Flags().Changed("kill-after") && f.killAfter > 0 {
		t.say("--kill-after is ignored: Windows has no SIGTERM, so a command that must end is killed at once")
	}
	s := &subprocess{commandOnly: f.commandOnly, killAfter: f.killAfter, asks: make(chan syscall.Signal)}

	// What runs.
	spec.Args, spec.Shell, spec.CommandOnly = words, f.shell, f.commandOnly
	if f.shell && r.job.exists() {
		script := f.scriptFor(strings.Join(words, " "))
		spec.Args, spec.ShellWaits, s.env = []string{script.Command}, script.Waits, script.Env
	}

	// How it is ended.
	spec.Keeper, spec.Timer = []string{keeperCommand}, clock.Timer
	spec.MaxTime, spec.KillAfter, spec.LongLease = r.maxTime, f.killAfter, r.reserve.lease != 0
	spec.Signals, spec.SignalGroup = s.asks, f.signalGroup
	spec.Listening = func() { exit.LendSignals(t.cmd.Context(), true) }

	// Where text goes.
	spec.Warn = t.say
	if r.job.keepOutput {
		spec.Copier = []string{copierCommand}
	}

	var err error
	s.program, err = spec.Resolve()
	if unfit, ok := errors.AsType[*command.StartError](err); ok {
		if needsShell(unfit.Name) {
			err = fmt.Errorf("%w. That needs a shell: %s", err, useShell)
		}
		return nil, exit.With(unfit.Code, err)
	}
	if err != nil {
		return nil, err
	}
	return s, nil
}

// scriptFor returns what the shell is given for the line of a job, whose exit code must show a failure.
func (f *commandFlags) scriptFor(line string) chain.Script {
	shell := command.Shell()
	return chain.Rewrite(chain.Job{Command: line, Shell: shell, IsDash: command.IsDash(shell), AwaitsBackground: !f.commandOnly})
}

const useShell = "replace -- by -c, and put the whole command in quotes"

// needsShell reports whether the first word of a command is a shell's own command, sets a variable, or
// is a whole command line. The path of an existing file may contain any character.
func needsShell(word string) bool {
	if slices.Contains([]string{"cd", ".", "source", "export", "umask"}, word) {
		return true
	}
	_, notInPath := exec.LookPath(word)
	_, noFile := os.Stat(word)
	return notInPath != nil && noFile != nil && strings.ContainsAny(word, "= \t\n;&|<>$`")
}

// subprocess is a command that runs while a lock is held.
type subprocess struct {
	program     *command.Command
	env         []string
	asks        chan syscall.Signal // passes the signal of --on-ask to the program
	commandOnly bool
	killAfter   time.Duration

	// The following fields are optional.

	// watch is called before each start, and stop after the end. Asked is set when the command gets the
	// signal of --on-ask.
	watch func(ctx context.Context, hold *held, asked *atomic.Bool) (stop func())
	// stoppedBy returns the reason to record if it knows who has cut a run short, and otherwise "".
	stoppedBy func(command.Result) string
	// successReason is what conch history shows after the exit code 0.
	successReason string
}

// run runs the command, and then releases the lock. It returns what Unlock does, too.
func (s *subprocess) run(ctx context.Context, c *contender, hold *held) (result command.Result, unlocked error) {
	asked, stopAsks := s.forwardAsks(c, hold)
	defer stopAsks()

	c.acquired(hold)
	env := slices.Concat(s.environment(hold), c.source.client().HandOver(), s.env)

	stopWatching := func() {}
	if s.watch != nil {
		stopWatching = s.watch(ctx, hold, asked)
	}
	result = s.program.Run(ctx, hold, env...)
	stopWatching()

	exit.LendSignals(ctx, false)
	result.Ours = result.Ours || exit.SentToUs(ctx, result.Signal)

	unlocked = s.finish(ctx, c, hold, result)
	s.flush(ctx, c.teller, result)
	c.ended(hold, result, unlocked)
	return result, unlocked
}

// forwardAsks sends the command the signal of --on-ask when somebody asks for one of its locks, and sets
// asked then.
func (s *subprocess) forwardAsks(c *contender, hold *held) (asked *atomic.Bool, stop func()) {
	asked = new(atomic.Bool)
	over := make(chan struct{})
	stopWatching := c.watchAsks(hold, func() {
		if c.askSignal == 0 {
			return
		}

		asked.Store(true)
		select {
		case s.asks <- c.askSignal:
		case <-over: // The next run was not asked.
		}
	})

	return asked, func() {
		stopWatching()
		close(over)
	}
}

// finish records the result, and releases the lock.
func (s *subprocess) finish(ctx context.Context, c *contender, hold *held, result command.Result) error {
	return c.unlessShutdown(func() error {
		notRecorded := s.record(ctx, c, hold, result)
		hold.explain(cmp.Or(releaseReason(ctx, result, c.share), s.successReason), result.Lost)

		err := hold.Unlock()
		if notRecorded != nil { // The user has been told, and needs no second error.
			return nil
		}
		return err
	})
}

// record stores the result if the command is a job. If that fails, it tells the user, and returns the error.
// The command has done its work, or not, whatever becomes of the hold.
func (s *subprocess) record(stopped context.Context, c *contender, hold *held, r command.Result) (err error) {
	canReturnAttempt := r.Err != nil && hold.Hold.Context().Err() == nil // A lost lock may be one of --and.
	leavesNoResult := r.Lost && !canReturnAttempt                        // That counts as a failure.
	if !c.job.exists() || leavesNoResult {
		return nil
	}

	ctx, cancel := backoff.WithDelayedCancel(hold.Hold.Context(), stopped, reservation.StopTime)
	defer cancel()
	if r.Told || r.Lost {
		defer time.AfterFunc(reservation.StopTime, cancel).Stop()
	}

	cutShort := ""
	if s.stoppedBy != nil && r.Err == nil {
		cutShort = s.stoppedBy(r)
	}

	switch {
	case r.Err != nil:
		err = hold.Fail(ctx, notStarted{failure{howEnded(r), r.Code}})
	case cutShort != "":
		err = recordReason(ctx, hold.Hold, r, cutShort, lastLines(r))
	case exitCode(r) != 0:
		err = recordFailure(ctx, hold.Hold, r, c.job.keepOutput)
	case r.Told:
		text := lastToRun(r) + " was told to stop"
		c.say(fmt.Sprintf("lock %q: %s, so %q does not count as done", hold.Lock(), text, hold.Key()))
		if r.Background == nil {
			text += ", and has ended with exit code 0"
		}
		err = hold.Fail(ctx, failure{text: text})
	default:
		err = hold.Complete(ctx)
	}

	if err != nil {
		c.say(exit.Unprefixed(err).Error())
	}
	return err
}

// flush waits until the output of --keep-output has reached its destination. After a signal to stop, it
// waits only for --kill-after.
func (s *subprocess) flush(ctx context.Context, t teller, result command.Result) {
	stopped, stop := context.WithCancel(ctx)
	defer stop()
	if result.Ours || exit.Told(ctx) {
		stop()
	}

	limited, cancel := backoff.WithDelayedCancel(context.Background(), stopped, max(s.killAfter, stopTime))
	defer cancel()
	if err := result.Flush(limited); err != nil {
		t.say(fmt.Sprintf("some of the command's output is lost: %v", err))
	}
}
