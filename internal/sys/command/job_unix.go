//go:build unix && !aix && !solaris

package command

import (
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// listen has signals sent to us instead of ending us. One that our caller ignores
// stays so, also for the command: nohup, and what a shell starts in its background.
func (r *runner) listen() {
	notifyOfJobSignals(r.signals)
	signal.Notify(r.children, unix.SIGCHLD)
}

// notifyOfJobSignals relays the signals that concern a job to c, unless they are ignored.
func notifyOfJobSignals(c chan<- os.Signal) {
	for _, s := range []os.Signal{
		unix.SIGINT, unix.SIGTERM, unix.SIGHUP, unix.SIGQUIT, unix.SIGUSR1, unix.SIGUSR2, unix.SIGWINCH,
		unix.SIGTSTP, unix.SIGCONT,
		unix.SIGPIPE, // so that a word to a closed stderr does not end us, and the command with us
	} {
		if !signal.Ignored(s) {
			signal.Notify(c, s)
		}
	}
}

// ignore ignores signals until the command is run again, which would inherit that.
func (c *Command) ignore(signals ...os.Signal) {
	for _, sig := range signals {
		if !signal.Ignored(sig) {
			c.ignored = append(c.ignored, sig)
			signal.Ignore(sig)
		}
	}
}

// heed undoes ignore for the next command, and returns the signals to ignore again if that command
// does not start.
func (c *Command) heed() (signals []os.Signal) {
	signals, c.ignored = c.ignored, nil
	for _, s := range signals {
		signal.Notify(make(chan os.Signal, 1), s) // Reset would leave it ignored. A handler is not inherited.
	}
	return signals
}

// part has us leave the group that the command shares with others: what the terminal
// sends there the command gets by itself, and what we get then was sent to us alone, and
// is passed on. Who leads the group cannot leave it.
func (r *runner) part() {
	r.apart = r.beside && !r.exited && os.Getpid() != r.group && unix.Setpgid(0, 0) == nil
}

// rejoin undoes part, to be stopped and continued with the others, and to hear Ctrl-C
// when the command has ended.
func (r *runner) rejoin() {
	if r.apart {
		r.apart = unix.Setpgid(0, r.group) != nil
	}
}

// handle passes a signal on to the command's group. What the terminal sends when
// a key is pressed goes to its foreground group. That is the command's, or it is ours
// alone, and the command gets it from here. So it is never sent twice.
func (r *runner) handle(s syscall.Signal) {
	if s == unix.SIGHUP && r.spec.Reloads != nil && r.spec.Reloads() {
		r.reload()
		return
	}
	if s == unix.SIGPIPE && r.output != nil { // It comes from writing the command's output.
		return
	}
	r.passed[s] = true
	typed := s == unix.SIGINT || s == unix.SIGQUIT || s == unix.SIGWINCH
	if typed && r.early <= 0 && r.beside && !r.apart && !r.exited && r.tty.foreground() {
		return
	}
	switch s {
	case unix.SIGPIPE:
	case unix.SIGCONT:
		if !r.woken {
			r.resume()
		}
		r.woken = false
	case unix.SIGTSTP:
		if r.exited { // nobody is there to say whether it stops
			r.stopped = s
		} else if !r.beside { // else it has it from the terminal, perhaps long ago
			r.send(s)
		}
	case unix.SIGTERM, unix.SIGHUP:
		r.noteBackground()
		r.told = true
		r.pass(s)
		if r.lasts() {
			r.send(unix.SIGCONT) // what is stopped could not end, as shells know
		}
	case unix.SIGINT, unix.SIGQUIT:
		r.noteBackground()
		r.told = r.told || r.exited // a living command may take it for something else
		r.pass(s)
	default:
		r.pass(s)
	}
}

// reload sends SIGHUP to the main process of a service, since its workers may die of it. If
// the command has put itself into the background, that process is among our children.
func (r *runner) reload() {
	var main []int
	switch {
	case r.early > 0: // The command was started later, and has the new settings.
	case r.exited:
		main = r.tree.orphans()
	default:
		main = []int{r.command}
	}
	for _, pid := range main {
		_ = unix.Kill(pid, unix.SIGHUP) // It may have ended just now.
	}
}

// halt decides what to do when the command was stopped: usually we stop as well,
// so that the shell sees a job that has stopped.
//
// Nobody renews the lease then, so that the hold is lost when it has ended. The
// other way, to stay awake, would let a forgotten job keep everybody else out for
// ever.
func (r *runner) halt() {
	s := r.stopped
	r.stopped = 0
	asksTerminal := s == unix.SIGTTIN || s == unix.SIGTTOU
	var shell, waits bool
	if r.tty.fd >= 0 {
		shell, waits = jobControl(r.tty.group)
	}
	switch {
	case r.termed || !r.toldTerm.IsZero() || !r.killedAt.IsZero():
		// It is to end, and quickly. After its time it is killed as it is.
		if r.lasts() {
			r.send(unix.SIGCONT)
		}
	case asksTerminal && r.tty.foreground():
		// It was started in the background, and wants the terminal now. Beside others it
		// has it already.
		if !r.beside {
			r.tty.give(r.group)
		}
		r.send(unix.SIGCONT)
	case waits:
		r.suspend()
	case shell, s == unix.SIGSTOP:
		// A script has stopped, and its shell does not ask what we do. Or there is no job
		// control: then only somebody who wants just this stops a command. We stay awake,
		// as nobody might continue us, but do not renew the lease for it.
		r.limit = r.hold.Deadline()
	case asksTerminal:
		// No shell will ever give it the terminal. The system tells a group that is
		// left behind like that in the same way.
		r.send(unix.SIGHUP)
		r.send(unix.SIGCONT)
	case r.lasts():
		// Without job control the system does not let Ctrl-Z stop anything. It takes us
		// for somebody who has it, if we have left the group. All are continued at once:
		// if the command came to its end before the script, that would be hung up.
		if r.beside {
			unix.Kill(-r.group, unix.SIGCONT)
		} else {
			r.send(unix.SIGCONT)
		}
	}
}

// suspend stops everybody, then us. The shell sees it and takes the terminal.
func (r *runner) suspend() {
	if !r.freeze() {
		// If somebody goes on, somebody has to watch the lease.
		r.warn(fmt.Sprintf("cannot stop: %s goes on", names(r.running())))
		r.send(unix.SIGCONT)
		r.thaw()
		return
	}
	r.tty.lend()
	r.suspended = true
	if r.beside {
		r.limit = r.hold.Deadline() // until the command is seen to go on: we may be continued alone
	}
	r.keeper.again = time.Time{}
	r.inform(time.Now())
	r.rejoin()
	stopOthers() // of a pipeline; they have heard it from the terminal, if not from us
	stopSelf()
	if r.beside { // the command goes on as well, and may stop again at once
		r.resume()
		r.woken = true
	}
}

// freeze stops all of the command's processes, also those that Ctrl-Z does not
// reach, and those that ignore it: they must not go on while nobody watches.
func (r *runner) freeze() bool {
	for range 200 {
		r.send(unix.SIGSTOP)
		awake := r.running()
		if len(awake) == 0 {
			return true
		}
		for _, p := range awake {
			if p.group != r.group && unix.Kill(p.pid, unix.SIGSTOP) == nil {
				r.frozen = append(r.frozen, p.pid)
			}
		}
		pause()
	}
	return false
}

// thaw undoes freeze for those outside of the group. Who was stopped before stays so.
func (r *runner) thaw() {
	for _, pid := range r.frozen {
		unix.Kill(pid, unix.SIGCONT)
	}
	r.frozen = nil
}

// resume continues the command after SIGCONT, if the hold has lasted. Another may
// have the lock otherwise, and there is no moment in which both may run: then
// the command is killed as it is, without being continued.
func (r *runner) resume() {
	if !r.lasts() {
		r.forfeited = r.forfeited || r.suspended
		r.suspended = false
		return
	}
	if r.suspended && r.tty.lent && r.tty.foreground() && !r.exited {
		r.tty.give(r.group)
	}
	r.suspended = false
	if r.exited && !r.termed {
		r.limit = time.Time{}
	}
	if !r.beside || r.apart {
		r.send(unix.SIGCONT)
	} else if own, err := unix.Getpgid(r.command); err == nil && own != r.group && !r.exited {
		unix.Kill(-own, unix.SIGCONT) // it has made a group of its own, as a shell does
	} // else it was sent to the command as well, which may have stopped again
	r.part()
	r.thaw()
}

// running returns those of the command's processes that are not stopped.
func (r *runner) running() []process {
	return slices.DeleteFunc(r.tree.survey(), func(p process) bool { return p.stopped })
}
