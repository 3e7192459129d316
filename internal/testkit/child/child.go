// Package child starts the processes of a test. It collects their output, and kills them when the
// test ends.
package child

import (
	"cmp"
	"errors"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

// patience limits every wait. It only turns a test that hangs into one that says what is missing,
// so it is long enough for a very busy machine.
const patience = 5 * time.Minute

// Process is a running command. Its methods fail the test if the process does not do what they
// wait for, so call them from the test's goroutine.
type Process struct {
	*exec.Cmd
	// In is the standard input. It is nil if the command already had one.
	In io.WriteCloser
	// Out and Err collect the standard output and error, unless the command sends them elsewhere.
	Out, Err Output

	t     testing.TB
	ended chan struct{}
	err   error // the result of Cmd.Wait, once ended is closed
}

// Self returns a command that runs the test binary again. Its TestMain must recognize that, usually
// by a variable in the environment.
func Self(args ...string) *exec.Cmd { return exec.Command(os.Args[0], args...) }

// Start starts a command, and adds entries of the form NAME=VALUE to its environment.
func Start(t testing.TB, cmd *exec.Cmd, env ...string) *Process {
	t.Helper()
	p := &Process{Cmd: cmd, t: t, ended: make(chan struct{})}
	cmd.Env = append(cmd.Environ(), env...)
	cmd.WaitDelay = cmp.Or(cmd.WaitDelay, 10*time.Second) // Its own children may keep the output open.
	if cmd.Stdout == nil {
		cmd.Stdout = &p.Out
	}
	if cmd.Stderr == nil {
		cmd.Stderr = &p.Err
	}
	if cmd.Stdin == nil {
		var err error
		if p.In, err = cmd.StdinPipe(); err != nil {
			t.Fatal(err)
		}
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		p.err = cmd.Wait()
		close(p.ended)
	}()
	t.Cleanup(func() {
		if p.In != nil {
			_ = p.In.Close() // Its own children may wait for the end of the input.
		}
		p.Kill()
	})
	return p
}

// Kill ends the process at once, and waits for that.
func (p *Process) Kill() {
	_ = p.Process.Kill() // It may have ended already.
	<-p.ended
}

// Ended reports whether the process has ended and all its output has been collected.
func (p *Process) Ended() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

// Wait waits for the process to end. It returns the exit code as a shell does, which is 128 plus
// the number of the signal if one has ended the process.
func (p *Process) Wait() int {
	p.t.Helper()
	p.await("its end", p.Ended)
	if _, exited := errors.AsType[*exec.ExitError](p.err); p.err != nil && !exited {
		p.t.Fatalf("%q: %v", p.Args, p.err)
	}
	if status, ok := p.ProcessState.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		return 128 + int(status.Signal())
	}
	return p.ProcessState.ExitCode()
}

// Exits waits for the process to end with the given code.
func (p *Process) Exits(code int) {
	p.t.Helper()
	if got := p.Wait(); got != code {
		p.t.Fatalf("%q: exit code %d, want %d:\n%s", p.Args, got, code, p.Printed())
	}
}

// Finish closes the standard input, and waits for the process to end with code 0.
func (p *Process) Finish() {
	p.t.Helper()
	_ = p.In.Close() // It is closed already if the process has ended.
	p.Exits(0)
}

// Printed returns the standard output so far, followed by the standard error.
func (p *Process) Printed() string { return p.Out.String() + p.Err.String() }

// Await waits until the process has printed a text, on either stream.
func (p *Process) Await(text string) {
	p.t.Helper()
	p.await(text, func() bool { return strings.Contains(p.Printed(), text) })
}

// Line waits for the next line of the standard output, and returns it without the newline.
func (p *Process) Line() string {
	p.t.Helper()
	return p.line(&p.Out)
}

// ErrLine does the same for the standard error.
func (p *Process) ErrLine() string {
	p.t.Helper()
	return p.line(&p.Err)
}

// Expect fails the test unless the next lines of the standard output are the given ones.
func (p *Process) Expect(lines ...string) {
	p.t.Helper()
	for _, want := range lines {
		if got := p.Line(); got != want {
			p.t.Fatalf("%q printed %q, want %q:\n%s", p.Args, got, want, &p.Err)
		}
	}
}

func (p *Process) line(o *Output) (line string) {
	p.t.Helper()
	p.await("a line", func() (found bool) {
		line, found = o.nextLine()
		return found
	})
	return line
}

// await waits for a condition on the output or the end of the process.
func (p *Process) await(what string, holds func() bool) {
	p.t.Helper()
	limit := time.After(patience)
	for {
		ended, out, err := p.Ended(), p.Out.grown(), p.Err.grown()
		if holds() {
			return
		}
		if ended {
			p.t.Fatalf("%q has ended (%v) before %q:\n%s", p.Args, p.ProcessState, what, p.Printed())
		}
		select {
		case <-out:
		case <-err:
		case <-p.ended:
		case <-limit:
			p.t.Fatalf("%q: waited %v for %q:\n%s", p.Args, patience, what, p.Printed())
		}
	}
}
