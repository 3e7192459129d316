package command

import (
	"os"
	"os/signal"
	"syscall"

	"golang.org/x/sys/unix"
)

// BecomeInit is for process 1 of a container. It starts this program again as a child, passes
// signals on to it, reaps orphans, and exits as the child does. It returns only if the child
// cannot be started.
//
// Process 1 inherits every orphan of the container, such as what kubectl exec leaves behind.
// [Command.Run] would take those for the command's, and wait for them. As a child it inherits only
// the orphans of its own descendants.
func BecomeInit() {
	program, err := ownProgram()
	if err != nil {
		return
	}
	signals, children := make(chan os.Signal, 64), make(chan os.Signal, 1)
	notifyOfJobSignals(signals)
	defer signal.Stop(signals)
	signal.Notify(children, unix.SIGCHLD)
	defer signal.Stop(children)

	// The two must be in different process groups, or Ctrl-C would reach the child twice.
	tty := openTerminal()
	defer tty.close()
	leader := unix.Getpgrp() == os.Getpid()
	child, err := syscall.ForkExec(program, os.Args, &syscall.ProcAttr{
		Env: os.Environ(), Files: []uintptr{0, 1, 2},
		Sys: &syscall.SysProcAttr{Setpgid: leader, Foreground: leader && tty.foreground(), Ctty: tty.fd},
	})
	if err != nil {
		return
	}
	_ = unix.Setpgid(0, 0) // It fails only if this process leads a group already.
	for {
		select {
		case s := <-signals:
			_ = unix.Kill(child, s.(syscall.Signal)) // If the child has ended, SIGCHLD follows.
		case <-children:
			reapAsInit(child)
		}
	}
}

// reapAsInit collects the processes that have ended, and exits if the child is among them.
func reapAsInit(child int) {
	for {
		var status unix.WaitStatus
		pid, err := unix.Wait4(-1, &status, unix.WNOHANG|unix.WUNTRACED, nil)
		switch {
		case err != nil || pid == 0:
			return
		case pid != child:
		case status.Stopped():
			_ = unix.Kill(child, unix.SIGCONT) // After Ctrl-Z, there is no shell to continue it.
		case status.Signaled():
			os.Exit(128 + int(status.Signal()))
		default:
			os.Exit(status.ExitStatus())
		}
	}
}
