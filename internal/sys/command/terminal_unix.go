//go:build unix && !aix && !solaris

package command

import (
	"os"

	"golang.org/x/sys/unix"
)

// terminal is the controlling terminal.
type terminal struct {
	fd      int           // -1: there is none
	group   int           // ours
	modes   *unix.Termios // as they were when we came
	command *unix.Termios // as they were when the command stopped
	given   bool          // to the command
	lent    bool          // it had it when it stopped
}

// openTerminal opens it by its name, since stdin may be something else while the
// command still asks for a password at the terminal.
func openTerminal() *terminal {
	fd, err := unix.Open("/dev/tty", unix.O_RDWR|unix.O_NOCTTY|unix.O_CLOEXEC, 0)
	if err != nil {
		return &terminal{fd: -1}
	}
	t := &terminal{fd: fd, group: unix.Getpgrp()}
	if t.modes, err = unix.IoctlGetTermios(fd, getTermios); err != nil {
		unix.Close(fd)
		return &terminal{fd: -1}
	}
	return t
}

func (t *terminal) close() {
	if t.fd >= 0 {
		unix.Close(t.fd)
	}
}

// foreground says that our group has the terminal.
func (t *terminal) foreground() bool {
	if t.fd < 0 {
		return false
	}
	group, err := unix.IoctlGetInt(t.fd, unix.TIOCGPGRP)
	return err == nil && group == t.group
}

// alone says that nobody is in our group beside us, as in a script or a pipeline. There
// the command stays in the group, if it can be told from the others: a pager must be
// able to read its keys, a script to hear Ctrl-C, and the command to ask a question.
func (t *terminal) alone() bool {
	if os.Getpid() != t.group {
		return false
	}
	for fd := range 3 {
		var file unix.Stat_t
		if unix.Fstat(fd, &file) == nil && file.Mode&unix.S_IFMT == unix.S_IFIFO {
			return false
		}
	}
	return true
}

// give gives the terminal to the command, when it is ours.
func (t *terminal) give(group int) {
	if t.command != nil {
		unix.IoctlSetTermios(t.fd, setTermios, t.command)
		t.command = nil
	}
	t.given = unix.IoctlSetPointerInt(t.fd, unix.TIOCSPGRP, group) == nil
	t.lent = false
}

// take takes the terminal back, if the command has it. We are in the background
// then, and SIGTTOU, which that brings, is ignored.
func (t *terminal) take() {
	if t.given {
		unix.IoctlSetPointerInt(t.fd, unix.TIOCSPGRP, t.group)
		t.given = false
	}
}

// lend takes the terminal back while the command is stopped, in the state in
// which it was before the command.
func (t *terminal) lend() {
	if !t.given {
		return
	}
	t.take()
	t.lent = true
	if modes, err := unix.IoctlGetTermios(t.fd, getTermios); err == nil {
		t.command = modes
		t.restore()
	}
}

// restore gives the terminal the modes that it had before the command: it died
// and could not do it. What a command leaves that ends by itself is its will
// (stty).
func (t *terminal) restore() {
	if t.foreground() {
		unix.IoctlSetTermios(t.fd, setTermios, t.modes)
	}
}
