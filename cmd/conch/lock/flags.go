package lock

import (
	"cmp"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/internal/hold/option"
	"github.com/conchlock/conch/internal/sys/label"
	"github.com/conchlock/conch/internal/text/words"
)

// lockTTL is the shortest TTL that a session gets without --ttl.
const lockTTL = 10 * time.Second

// flags are what the user has typed. A command adds only the groups that it offers, and the others keep
// their zero values, which ask for nothing.
type flags struct {
	label           string
	wait            time.Duration
	try             bool
	maxTime         time.Duration
	codeNotAcquired int
	codeLost        int

	once    onceFlags
	share   shareFlags
	reserve reserveFlags
	source  sourceFlags
	command commandFlags
}

// addHolder adds the flags of every command that holds a lock.
func (f *flags) addHolder(cmd *cobra.Command) {
	cmd.Flags().SetNormalizeFunc(flockNames)
	cmd.Flags().StringVar(&f.label, "label", "", "describe this holder to others (default: user, host and program)")
	f.source.add(cmd)
	exit.AddEvents(cmd, "print events on stderr, one JSON object per line")
	cmd.ValidArgsFunction = settings.CompleteLocks
}

// flockNames translates the long flags of flock(1).
func flockNames(_ *pflag.FlagSet, name string) pflag.NormalizedName {
	switch name {
	case "nonblock", "nonblocking", "nb":
		return "try"
	case "timeout":
		return "wait"
	case "conflict-exit-code":
		return "code-not-acquired"
	case "command":
		return "shell"
	}
	return pflag.NormalizedName(name)
}

// addRequest adds the flags that say what conch lock and conch hold ask for, and for how long.
func (f *flags) addRequest(cmd *cobra.Command) {
	set := cmd.Flags()
	set.DurationVarP(&f.wait, "wait", "w", 0, "give up after this time, such as 10m (default: wait forever)")
	set.BoolVarP(&f.try, "try", "n", false, "give up at once if the lock is not free, like --wait 0")
	set.DurationVar(&f.maxTime, "max-time", 0, "end the command after this time, and exit with 124")
	set.IntVarP(&f.codeNotAcquired, "code-not-acquired", "E", exit.NotAcquired, "exit code if the lock was not acquired")
	set.IntVar(&f.codeLost, "code-lost", exit.Lost, "exit code if the lock was lost")

	f.once.add(cmd)
	f.share.add(cmd)
	f.reserve.add(cmd)
}

// check turns the flags and the typed name of the lock into a request, and warns of flags that have no
// effect. If the arguments are wrong, too, it reports that in place of the errors that follow from it.
func (f *flags) check(cmd *cobra.Command, typed string, wrongArgs error) (request, error) {
	job, wrongJob := f.once.check(cmd)
	wrongShare, wrongReserve := f.share.check(cmd), f.reserve.check(cmd)
	if err := cmp.Or(wrongJob, wrongShare, wrongReserve, wrongArgs, f.checkValues(cmd, job)); err != nil {
		return request{}, err
	}

	name, err := algo.LockName(typed)
	if err != nil {
		return request{}, exit.Usage("%w", err)
	}
	holder := label.Clean(f.label)
	if err := algo.CheckText("--label", holder); err != nil {
		return request{}, exit.Usage("%w", err)
	}
	askSignal, err := f.command.askSignal()
	if err != nil {
		return request{}, err
	}

	f.share.warnTwice(cmd, name)
	f.source.warnUnused(cmd)

	waitsZero := cmd.Flags().Changed("wait") && f.wait == 0
	return request{
		lock:            name,
		share:           f.share,
		reserve:         f.reserve,
		job:             job,
		label:           holder,
		wait:            f.wait,
		try:             f.try || waitsZero,
		maxTime:         f.maxTime,
		askSignal:       askSignal,
		codeNotAcquired: f.codeNotAcquired,
		codeLost:        f.codeLost,
		couldAddLease:   couldAddLease(cmd),
	}, nil
}

// checkValues finds numbers that are out of range, and flags of different groups that contradict each other.
func (f *flags) checkValues(cmd *cobra.Command, job job) error {
	switch {
	case f.wait < 0:
		return exit.Usage("--wait %s: it cannot be negative; omit it to wait forever", f.wait)
	case f.try && cmd.Flags().Changed("wait"):
		return exit.Usage("--try and --wait contradict each other: use only one")
	case f.source.hasBadTTL():
		return exit.Usage("--ttl %s: use 1s to 1h", f.source.peer.TTL)
	case job.exists() && f.share.partly():
		return exit.Usage("--schedule, --every, --once and --rerun need an exclusive lock: omit --shared and --slots")
	case f.maxTime < 0:
		return exit.Usage("--max-time %s: it cannot be negative; omit it for no limit", f.maxTime)
	case f.command.killAfter < 0:
		return exit.Usage("--kill-after %s: it cannot be negative", f.command.killAfter)
	}

	for _, code := range []int{f.codeNotAcquired, f.codeLost, f.once.codeDone} {
		if code < 0 || code > 255 {
			return exit.Usage("an exit code must be from 0 to 255, not %d", code)
		}
	}
	return nil
}

// checkWithCommand is check for the arguments NAME -- CMD ARGS. It also returns the words of CMD ARGS.
func (f *flags) checkWithCommand(cmd *cobra.Command, args []string) (request, []string, error) {
	var wrongArgs error
	dash, shell := cmd.ArgsLenAtDash(), f.command.shell
	switch {
	case dash < 0 && len(args) == 2 && shell: // as in flock
	case dash == 0, dash < 0 && len(args) == 1 && shell && needsShell(args[0]):
		wrongArgs = missingLock(cmd, args)
	case dash < 0 && len(args) > 1:
		wrongArgs = missingDashes(cmd, args[0])
	case len(args) == 1 && f.once.rerun:
		wrongArgs = exit.Usage("a job's command is not stored, so write it after --, as in: conch lock %s --rerun -- CMD ARGS", words.ForShell(args[0]))
	case dash != 1 || len(args) == dash:
		wrongArgs = missingCommand(cmd, args[0])
	case shell:
		wrongArgs = checkShellWords(args[1:])
	}

	r, err := f.check(cmd, args[0], wrongArgs)
	if err != nil {
		return request{}, nil, err
	}

	// Conch starts the command, so it can also stop it.
	r.options = append(r.options, option.Supervised())
	return r, args[1:], nil
}
