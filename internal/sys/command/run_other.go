//go:build (!unix && !windows) || aix || solaris

package command

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"syscall"
)

// supported: process groups and their signals are needed to end a command with
// what it has started, and to end less would be a promise broken in silence.
const supported = false

func executable(string, fs.FileInfo) bool { return true }

// Run is never reached: Resolve returns an error here.
func (c *Command) Run(context.Context, Hold, ...string) Result {
	return Result{Code: 126, Err: errors.ErrUnsupported}
}

func leftBy(int, []int) bool { return false }

// Keep is of no use here: there is nobody to stand in for.
func Keep() error { return errNoRunner }

// Die ends the process with the exit code that stands for a signal.
func Die(sig syscall.Signal) { os.Exit(128 + int(sig)) }
