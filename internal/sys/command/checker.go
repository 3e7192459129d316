package command

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"syscall"
	"time"
)

const (
	// detachArg is the last argument of the process that starts a checker, and leaves it as an orphan.
	detachArg = "detach"
	// checkKillAfter gives sudo the time to pass SIGTERM on to a check that we may not kill.
	checkKillAfter = 100 * time.Millisecond
	// checkerStopTime limits the wait for a checker's end.
	checkerStopTime = 3 * time.Second
	// checkerPatience is how long after a check's timeout the checker must have answered.
	checkerPatience = time.Minute
)

var errCheckerGone = errors.New("the process that runs the checks has ended")

// Check is a line for the system's shell that tests a running command. The check has no input, and its
// stdout is discarded. Whatever it leaves in the background is ended.
type Check struct {
	Line    string
	Timeout time.Duration
}

// CheckResult says how a check has ended. The zero value means that it has passed.
type CheckResult struct {
	Code     int
	TimedOut bool
	// Unknown says why the result tells nothing about the command, such as a missing program.
	Unknown string
}

// Checker is a process that runs checks beside a command. [Command.Run] takes each descendant of this
// process for a part of the command, so the checker is an orphan. It ends when this process does.
//
// The checker runs one check for each request on its stdin. The caller keeps the time and counts the
// failures, so no check begins while the caller is frozen.
type Checker struct {
	requests *os.File
	results  chan CheckResult
	gone     chan struct{}
}

// StartChecker starts this program again, with arguments that make it call [ServeChecks]. Each of env is
// NAME=VALUE, for the checks. StartChecker must not be called during a [Command.Run].
func StartChecker(args []string, env ...string) (*Checker, error) {
	stdin, requests, err := Pipe()
	if err != nil {
		return nil, err
	}
	defer func() { _ = stdin.Close() }()
	answers, stdout, err := Pipe()
	if err != nil {
		return nil, errors.Join(err, requests.Close())
	}
	defer func() { _ = stdout.Close() }()
	starter := checkerProcess(append(slices.Clip(args), detachArg), stdin, stdout)
	starter.Env = append(os.Environ(), env...)
	if err := starter.Run(); err != nil {
		return nil, errors.Join(err, requests.Close(), answers.Close())
	}
	c := &Checker{requests: requests, results: make(chan CheckResult, 1), gone: make(chan struct{})}
	go func() {
		defer close(c.gone)
		decodeAll(answers, c.results)
		_ = answers.Close()
	}()
	return c, nil
}

func checkerProcess(args []string, stdin, stdout *os.File) *exec.Cmd {
	path, err := ownProgram()
	return &exec.Cmd{
		Path: path, Err: err, Args: append([]string{os.Args[0]}, args...),
		Stdin: stdin, Stdout: stdout, Stderr: os.Stderr, SysProcAttr: checkerAttributes(),
	}
}

// decodeAll sends the JSON values from a pipe to a channel, until the pipe ends.
func decodeAll[T any](pipe *os.File, values chan<- T) {
	for decoder := json.NewDecoder(pipe); ; {
		var value T
		if decoder.Decode(&value) != nil {
			return
		}
		values <- value
	}
}

// Run runs one check. After an error, only Close may be called.
func (c *Checker) Run(ctx context.Context, check Check) (CheckResult, error) {
	if json.NewEncoder(c.requests).Encode(check) != nil {
		return CheckResult{}, errCheckerGone
	}
	select {
	case result := <-c.results:
		return result, nil
	case <-c.gone:
		return CheckResult{}, errCheckerGone
	case <-time.After(max(check.Timeout, check.Timeout+checkerPatience)): // The sum can overflow.
		return CheckResult{}, errors.New("the process that runs the checks does not answer")
	case <-ctx.Done():
		return CheckResult{}, ctx.Err()
	}
}

// Close ends the checker with its current check, and waits a limited time for that.
func (c *Checker) Close() {
	_ = c.requests.Close()
	select {
	case <-c.gone:
	case <-time.After(checkerStopTime):
	}
}

// ServeChecks is the checker's process: a program calls it when its arguments begin with those of
// [StartChecker]. Keeper is as in [Spec].
func ServeChecks(keeper []string) error {
	if last := len(os.Args) - 1; os.Args[last] == detachArg {
		return checkerProcess(os.Args[1:last], os.Stdin, os.Stdout).Start()
	}
	// A service manager may send these to all processes. The checks would inherit signal.Ignore.
	ignored := make(chan os.Signal, 1)
	for _, s := range signalNames {
		signal.Notify(ignored, s)
	}
	signal.Notify(ignored, syscall.SIGPIPE)
	null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer func() { _ = null.Close() }()
	stderr, err := lossyStderr()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	checks := make(chan Check)
	go func() {
		defer close(checks)
		defer cancel()
		decodeAll(os.Stdin, checks)
	}()
	for check := range checks {
		spec := systemShell(check.Line)
		spec.Stdin, spec.Stdout, spec.Stderr, spec.Keeper = null, null, stderr, keeper
		_ = json.NewEncoder(os.Stdout).Encode(check.run(ctx, spec)) // If nobody reads, stdin ends, too.
	}
	return nil
}

// lossyStderr returns a pipe to our stderr that drops what cannot be written in time, so that a blocked or
// closed log does not fail a check. The pipe is served until this process ends.
func lossyStderr() (*os.File, error) {
	r, w, err := Pipe()
	if err != nil {
		return nil, err
	}
	queue := make(chan string, 256)
	go func() {
		for text := range queue {
			_, _ = os.Stderr.WriteString(text)
		}
	}()
	go func() {
		defer close(queue)
		for buffer := make([]byte, 4096); ; {
			n, err := r.Read(buffer)
			if err != nil {
				return
			}
			select {
			case queue <- string(buffer[:n]):
			default:
			}
		}
	}()
	return w, nil
}

func (c Check) run(ctx context.Context, spec Spec) CheckResult {
	spec.KillAfter, spec.check = checkKillAfter, true
	shell, err := spec.Resolve()
	if err != nil {
		return CheckResult{Unknown: err.Error()}
	}
	// Unlike Spec.MaxTime, the end of a hold also ends the wait for a process that cannot be killed.
	limited, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	r := shell.Run(context.Background(), While(limited))
	switch {
	case r.Err != nil:
		return CheckResult{Unknown: r.Err.Error()}
	case r.Lost:
		return CheckResult{TimedOut: true}
	case r.Code == 0:
		return CheckResult{}
	case r.Told:
		return CheckResult{Unknown: "a signal has interrupted the check"}
	}
	// The exit code of a pipeline hides a missing program, and so does that of cmd.exe.
	if name := missingProgram(limited, c.Line); name != "" {
		return CheckResult{Unknown: name + " was not found"}
	}
	if meansNotRun(r.Code) {
		return CheckResult{Unknown: fmt.Sprintf("a program is missing or not executable (exit code %d)", r.Code)}
	}
	return CheckResult{Code: r.Code}
}
