// Package exit runs the commands of conch. It reads their flags and arguments in one way, prints
// their warnings and errors, and ends them with an exit code or by a signal.
package exit

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/access/secret"
	"github.com/conchlock/conch/internal/sys/command"
)

// Codes. Bad usage is EX_USAGE of sysexits.h everywhere; a verdict has the first three.
const (
	OK      = 0
	False   = 1 // also any failure without a code of its own
	Unknown = 2
	Misused = 64

	NoPeer      = 69 // EX_UNAVAILABLE: no peer to talk to
	NotAcquired = 73
	Lost        = 74
	TooMany     = 75 // EX_TEMPFAIL: the peer answers, but one of its limits is reached
	Denied      = 77 // EX_NOPERM: the rules of the peer do not allow it
	Removed     = 78 // EX_CONFIG: the peer is no longer a member of its cluster

	TimedOut = 124 // as in timeout(1): the command has run for longer than --max-time

	interrupted = 130 // by what is no signal
)

// Error is an error with an exit code of its own. With a nil Err nothing is printed: the
// command has said what there is to say.
type Error struct {
	Code   int
	Err    error
	Signal syscall.Signal // if not 0, the process ends by it, so that shells, make and xargs see it
}

func (e Error) Error() string { return fmt.Sprint(e.Err) }
func (e Error) Unwrap() error { return e.Err }

// With returns an error that ends the command with a code.
func With(code int, err error) error { return Error{Code: code, Err: err} }

// Usage returns an error in the arguments that cobra cannot see.
func Usage(format string, args ...any) error { return With(Misused, fmt.Errorf(format, args...)) }

// prefix begins the errors of the library and the messages of the command.
const prefix = "conch: "

// Unprefixed returns the error that the library has wrapped under its name, because commands begin
// their messages with that name, too. It returns other errors unchanged.
func Unprefixed(err error) error {
	if failed, ok := errors.AsType[*conch.LockError](err); ok {
		return fmt.Errorf("lock %q: %w", failed.Lock, failed.Err)
	}
	if inner := errors.Unwrap(err); inner != nil && strings.HasPrefix(err.Error(), prefix) {
		return inner
	}
	return err
}

// Everyday is the annotation of a command with the names of the flags that its help lists first.
const Everyday = "everyday"

// Main runs the command line of this process, and ends the process. The context of the
// command ends at the first interrupt, or when the terminal is closed.
func Main(root *cobra.Command) {
	cobra.MousetrapHelpText = "" // Otherwise cobra refuses a start by Windows Explorer, as from the Startup folder.
	code, by := Run(interruptible(), root, os.Args[1:], os.Stdin, os.Stdout, os.Stderr)
	if by != 0 {
		command.Die(by)
	}
	os.Exit(code)
}

// Run runs a command line. It returns the exit code, and the signal by which the process
// is to end instead, or zero.
func Run(ctx context.Context, root *cobra.Command, args []string, stdin io.Reader, stdout, stderr io.Writer) (int, syscall.Signal) {
	prepare(root)
	root.SilenceErrors, root.SilenceUsage = true, true
	root.PersistentPreRunE = func(cmd *cobra.Command, operands []string) error {
		if root.PersistentPreRun != nil { // Cobra calls only one of the two.
			root.PersistentPreRun(cmd, operands)
		}
		if streams(cmd) {
			root.SetOut(stdout)
			root.SetErr(stderr)
		}
		warnValues(cmd)
		return checkTyped(cmd, args)
	}
	root.SetArgs(args)
	root.SetIn(stdin)
	answerOut, answerErr := answerOutputs(stdout, stderr)
	root.SetOut(answerOut)
	root.SetErr(answerErr)
	cmd, err := root.ExecuteContextC(ctx)
	HoldsNothing(ctx) // Only the last message is left to print.

	stderr = cmd.ErrOrStderr() // The command may have set one that cannot block.
	exit, ok := errors.AsType[Error](err)
	if err != nil && !ok { // cobra has found it, before the command began its work
		exit = Error{Code: Misused, Err: explainCommand(cmd, args, explainFlag(cmd, err))}
	}
	if events(cmd) {
		last := show.Event{Kind: "exit", Code: &exit.Code}
		if exit.Err != nil {
			last.Message = secret.Hide(exit.Err.Error())
		}
		last.Print(stderr)
		return exit.Code, exit.Signal
	}
	if exit.Err != nil {
		fmt.Fprintf(show.Fit(stderr), prefix+"%s\n", secret.Hide(exit.Err.Error()))
	}
	if exit.Code == Misused && exit.Err != nil { // Without an error, the code is that of the user's command.
		fmt.Fprintf(stderr, "Try '%s --help'.\n", cmd.CommandPath())
	}
	return exit.Code, exit.Signal
}

// prepare makes a command and those below it read their flags in the common way, and gives an exit
// code to each error from their work.
func prepare(cmd *cobra.Command) {
	for _, below := range cmd.Commands() {
		prepare(below)
	}
	cmd.Flags().VisitAll(addReader)
	before := cmd.PreRunE // It may set flags from a configuration file.
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error {
		if before != nil {
			if err := before(cmd, args); err != nil {
				return err
			}
		}
		return checkMarks(cmd)
	}
	inner := cmd.RunE
	if inner == nil {
		return
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		err := inner(cmd, args)
		if err != nil && !errors.As(err, new(Error)) {
			return With(False, err)
		}
		return err
	}
}
