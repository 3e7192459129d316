//go:build darwin || dragonfly || freebsd || netbsd || openbsd

package command

import (
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

func (process) program() string { return "" }

func (p process) lives() bool { return unix.Kill(p.pid, 0) != unix.ESRCH }

// tree finds the command's processes, of which here only the group is known.
type tree struct {
	group     int
	adopts    bool
	strangers map[int]bool
	keeper    *keeper
}

func attributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{} }

func adopt() *tree { return &tree{strangers: make(map[int]bool)} }

// sessionOf returns the tree of a session's leader, which also leads a group.
func sessionOf(leader int) *tree { return &tree{group: leader} }

func (t *tree) close() {}

// again: the last of a group is not our child, and nothing tells when it ends.
func (t *tree) again(now time.Time) time.Time { return now.Add(50 * time.Millisecond) }

// survey returns the group, if there is anybody in it. A group that was sent
// SIGSTOP counts as stopped: there is no portable way to see that it is.
func (t *tree) survey() []process { return inGroup(t.group) }

// tracker finds only the group, too. Nothing else is known of who has started whom.
type tracker struct {
	self  int
	known []process // always empty
}

func (*tracker) note(job) {}

func (*tracker) killKnown(*job, bool, func([]process)) {}

func startOf(int) uint64 { return 0 }

func (*tracker) survey(j job, _ int) []process { return inGroup(j.Group) }

func inGroup(group int) []process {
	if group == 0 || unix.Kill(-group, 0) == unix.ESRCH {
		return nil
	}
	return []process{{pid: -group, group: group, name: "process group", stopped: true}}
}

// orphans: those of others do not become ours.
func (t *tree) orphans() []int { return nil }

func (t *tree) hasAdopted() bool { return false }

// leftBy reports whether one of the processes is in the group of a runner's command, which waits for
// that group even after the command has ended. A group without a leader counts if it is in the
// runner's session, because nothing tells who has started it.
func leftBy(runner int, processes []int) bool {
	session, err := unix.Getsid(runner)
	own, _ := unix.Getpgid(runner)
	return err == nil && slices.ContainsFunc(processes, func(pid int) bool {
		in, _ := unix.Getsid(pid)
		group, err := unix.Getpgid(pid)
		return err == nil && in == session && group != own && (parentOf(group) == runner || unix.Kill(group, 0) == unix.ESRCH)
	})
}

// jobControl says that somebody is there who continues us when we stop, and waits for
// that: our parent, if it is of our session and we lead our group. Of others' parents one
// cannot know here; a script is taken to have a shell.
func jobControl(group int) (there, waits bool) {
	if os.Getpid() != group {
		return true, true
	}
	session, err := unix.Getsid(0)
	if err != nil {
		return false, false
	}
	parent, err := unix.Getsid(os.Getppid())
	return err == nil && parent == session, err == nil && parent == session
}

// stopOthers leaves the others of our group to the terminal.
func stopOthers() {}

func ownProgram() (string, error) { return os.Executable() }

// stopSelf stops us. It may return a moment before that happens.
func stopSelf() { unix.Kill(os.Getpid(), unix.SIGSTOP) }

// raise sends us a signal that is to end us, and gives it the time to.
func raise(sig syscall.Signal) {
	unix.Kill(os.Getpid(), sig)
	time.Sleep(100 * time.Millisecond)
}

// unsetHandler says whether a signal ends us without more ado. Go's runtime has handlers
// of its own, which cannot be taken away here; for these signals they do as the system does.
func unsetHandler(sig syscall.Signal) bool {
	signal.Reset(sig)
	return sig == unix.SIGINT || sig == unix.SIGTERM || sig == unix.SIGHUP || sig == unix.SIGKILL
}

func pause() {}
