package ask

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/clock"
	"github.com/conchlock/conch/internal/command"
	"github.com/conchlock/conch/internal/label"
)

// keeperCommand is how conch lock starts itself again, to end its command if conch lock
// is stopped or killed. People see it in the list of processes, and have no use for it.
const keeperCommand = "lock-keeper"

// KeepJob is the process that ends a command if conch lock cannot. It returns only if the
// arguments of this one say something else.
func KeepJob(args []string) {
	if len(args) != 1 || args[0] != keeperCommand {
		return
	}
	if err := command.Keep(); err != nil {
		fmt.Fprintf(os.Stderr, "conch %s: %v\n", keeperCommand, err)
		os.Exit(exit.Misused)
	}
	os.Exit(exit.OK)
}

// addJob adds the flags that say how a command is run while a lock is held.
func (o *lockOptions) addJob(cmd *cobra.Command) {
	cmd.Flags().SetInterspersed(true)
	cmd.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if cmd.Flags().NArg() > 1 { // it is likely a flag of the command
			return missingDashes(cmd, cmd.Flags().Arg(0))
		}
		return err
	})
	f := cmd.Flags()
	f.BoolVarP(&o.shell, "shell", "c", false, "run the command in a shell, with its words joined by spaces")
	f.BoolVar(&o.commandOnly, "command-only", false, "release the lock when the command itself has ended, and let its background processes go on without the lock (default: wait for them, too)")
	f.DurationVar(&o.killAfter, "kill-after", 5*time.Second, "how long the command may take to end after SIGTERM, if the lease lasts that long")
	f.StringVar(&o.label, "label", "", "who wants the lock and what for, shown at all peers (default: user, machine, process and program, without its arguments, which may contain passwords)")
	f.StringVar(&o.onAsk, "on-ask", "", "signal to send to the command when somebody asks it to release the lock (conch ask), such as TERM or USR1 (default: none)")
	o.peer.AddCluster(cmd)
	f.Lookup("ttl").Usage = fmt.Sprintf("how long the peer waits for a sign of life from this process; if it is killed or paused, others wait up to 1.5 times the cluster's TTL, or this time if it is set below that TTL; with --name, the TTL of the cluster, the same at all peers (default: %s; with --name, %s)", lockTTL, conch.DefaultTTL)
	o.local.add(cmd)
	o.teller = teller{cmd}
	exit.AddEvents(cmd, "print events on stderr, one JSON object per line: acquired, asked, lost, ended, done, warning and exit")
	cmd.ValidArgsFunction = completeLocks
}

// lockJob is a command that is to run while a lock is held.
type lockJob struct {
	options *lockOptions
	program *command.Command
	asks    chan syscall.Signal // for the program
}

// prepare finds the command, so that nobody waits for a lock in order to learn of a typing
// mistake.
func (o *lockOptions) prepare(cmd *cobra.Command, words []string) (*lockJob, error) {
	exit.ListenAsJob(cmd.Context())
	j := &lockJob{options: o, asks: make(chan syscall.Signal)}
	spec := command.Spec{Args: words, Shell: o.shell, CommandOnly: o.commandOnly, KillAfter: o.killAfter, Signals: j.asks, Warn: o.say, Keeper: []string{keeperCommand}, Timer: clock.Timer}
	spec.Service, spec.Reloads = o.service, func() bool { return exit.Reloads(cmd.Context()) }
	spec.MaxTime = o.maxTime
	spec.Listening = func() { exit.LendSignals(cmd.Context(), true) }
	var err error
	j.program, err = spec.Resolve()
	if unfit, ok := errors.AsType[*command.StartError](err); ok {
		return nil, exit.With(unfit.Code, err)
	} else if err != nil {
		return nil, err
	}
	o.once.program = cmp.Or(label.Printable(o.once.program), programOf(words, o.shell))
	if o.label == "" {
		o.label = label.For(j.program.Name())
	}
	if o.trace = os.Getenv(traceEnv); o.trace != "" && !isTraceparent(o.trace) {
		o.say(fmt.Sprintf("%s %.60q is ignored: it must have the form of W3C Trace Context, 00-TRACE-SPAN-FLAGS in lower-case hexadecimal digits", traceEnv, o.trace))
		o.trace = ""
	}
	return j, nil
}

// run runs the command, and then gives the lock back. It returns what Unlock does, too.
func (j *lockJob) run(ctx context.Context, hold *held) (result command.Result, unlocked error) {
	over := make(chan struct{})
	for _, h := range hold.each {
		go func() {
			select {
			case <-h.Asked():
				j.asked(h, over)
			case <-over:
			}
		}()
	}
	defer close(over)
	j.options.acquired(hold)
	env := append(environment(hold), heldAtEnv+"="+j.options.local.addr)
	result = j.program.Run(ctx, hold, append(env, j.options.local.credential.environment()...)...)
	exit.LendSignals(ctx, false)
	result.Ours = result.Ours || exit.SentToUs(ctx, result.Signal)
	failed := j.options.once.record(hold, result, j.options.say)
	if unlocked = hold.Unlock(); failed {
		unlocked = nil // the user knows
	}
	j.options.ended(hold, result, unlocked)
	return result, unlocked
}

// asked tells the user, and the command if it still runs, that somebody asks it to give way.
func (j *lockJob) asked(hold *conch.Hold, over <-chan struct{}) {
	if hold.Context().Err() != nil {
		return // it was told to leave, and that is said at the end
	}
	by, reason := hold.AskedBy()
	text := fmt.Sprintf("%s asks for lock %q", by, hold.Lock())
	if reason != "" {
		text += ": " + reason
	}
	j.options.tell(show.Event{Kind: "asked", Lock: hold.Lock(), Token: uint64(hold.Token()), By: by, Reason: reason, Message: text})
	if j.options.askSignal != 0 {
		select {
		case j.asks <- j.options.askSignal:
		case <-over: // the next command of conch lead was not asked
		}
	}
}

// traceparents are those of the only version that there is.
var traceparents = regexp.MustCompile("^00-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}$")

// isTraceparent says that a text names a span, as a traceparent header does.
func isTraceparent(text string) bool {
	return traceparents.MatchString(text) && strings.Trim(text[3:35], "0") != "" && strings.Trim(text[36:52], "0") != ""
}
