//go:build unix && !aix && !solaris

package command

import (
	"bytes"
	"encoding/json"
	"os"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// keeper stands in for a runner that is stopped or was killed: another process, in
// a session of its own, so that it shares no signal, group or terminal with the
// runner. It kills the job when the lease that it was last told of is about to end,
// and when the runner is gone. Before it kills anybody, it writes to its stdout.
//
// These fields are the runner's side. Without a keeper pid is 0, and nothing is told.
type keeper struct {
	args    []string
	pid     int
	news    *os.File // the keeper's stdin; when it ends, the runner is gone
	reports *os.File // the keeper's stdout
	again   time.Time
	job     job
	killed  bool // This keeper or an earlier one has reported that it kills.
}

// job is what a keeper has to know, each time as a line of JSON.
type job struct {
	Runner int    // our process
	Name   string // in the environment, see jobEnv
	Group  int    // the command's; 0: nobody is in it, and the number may become somebody else's
	Until  int64  // when to kill everybody, by monotonic; 0: not by time

	Grace time.Duration // how long sudo may live after Until; the lease lasts longer

	Started   uint64 // the command's, as in process
	Session   int    // the runner's, which has other processes than the job's
	OnlyChild bool   // The runner had no children before the command, so every orphan that it adopts is the job's.

	Starting    bool // The command may already run, but the runner has not reported its group yet.
	RunnerGroup int  // the runner's group before the command starts; it may contain processes outside the job
}

// monotonic reads a clock that is the same for all processes, in nanoseconds.
func monotonic() int64 {
	var t unix.Timespec
	unix.ClockGettime(clockMonotonic, &t)
	return t.Nano()
}

// start starts the process.
func (k *keeper) start() error {
	if k.args == nil {
		return nil
	}
	path, err := ownProgram()
	if err != nil {
		return err
	}
	stdin, news, err := os.Pipe()
	if err != nil {
		return err
	}
	defer stdin.Close()
	reports, stdout, err := os.Pipe()
	if err != nil {
		news.Close()
		return err
	}
	defer stdout.Close()
	argv := append([]string{os.Args[0]}, k.args...)
	pid, err := syscall.ForkExec(path, argv, &syscall.ProcAttr{
		Dir: "/", Env: os.Environ(), Files: []uintptr{stdin.Fd(), stdout.Fd()}, Sys: &syscall.SysProcAttr{Setsid: true},
	})
	if err != nil {
		news.Close()
		reports.Close()
		return err
	}
	k.pid, k.news, k.reports, k.again = pid, news, reports, time.Time{}
	return nil
}

// end ends the process and waits for it.
func (k *keeper) end() {
	if k.pid != 0 {
		unix.Kill(k.pid, unix.SIGKILL)
		for {
			if _, err := unix.Wait4(k.pid, nil, 0, nil); err != unix.EINTR {
				break
			}
		}
		k.gone()
	}
}

// gone notes that the process has ended.
func (k *keeper) gone() {
	k.killed = k.hasKilled()
	k.news.Close()
	k.reports.Close()
	k.pid, k.again = 0, time.Time{}
}

// tell tells the keeper when the lease ends, and returns when to repeat that even without a
// renewal: the keeper's clock may stand still while the machine sleeps.
func (k *keeper) tell(now, deadline time.Time, margin time.Duration) time.Time {
	if k.pid == 0 || now.Before(k.again) {
		return k.again
	}
	k.job.Until, k.again = 0, now.Add(time.Hour)
	if !deadline.IsZero() {
		from := monotonic() // A stall between the two readings can only make the keeper early.
		rest := time.Until(deadline)
		k.job.Until = from + int64(rest-margin/2) // The runner comes first.
		k.job.Grace = margin / 4
		k.again = now.Add(max(deadline.Sub(now)/3, killEvery))
	}
	line, _ := json.Marshal(k.job)
	if conn, err := k.news.SyscallConn(); err == nil {
		conn.Write(func(fd uintptr) bool {
			unix.Write(int(fd), append(line, '\n'))
			return true // never wait for a keeper that does not read
		})
	}
	return k.again
}

// hasKilled reports whether a keeper has begun to kill the job, because the runner was stopped.
// The report comes before the first kill, so it is there when the runner sees a process end.
func (k *keeper) hasKilled() bool {
	if k.killed || k.pid == 0 {
		return k.killed
	}
	if conn, err := k.reports.SyscallConn(); err == nil {
		_ = conn.Read(func(fd uintptr) bool {
			_ = unix.SetNonblock(int(fd), true) // Go leaves a pipe blocking if its poller is full.
			n, _ := unix.Read(int(fd), make([]byte, 1))
			k.killed = n > 0
			return true // never wait
		})
	}
	return k.killed
}

// lookEvery is how often a keeper notes the job's processes.
const lookEvery = 500 * time.Millisecond

// wait returns how long the keeper may sleep, or 0 if the job must end now. Timers may run slower
// than the clock, so the keeper approaches the end in steps.
func (j job) wait(now int64) time.Duration {
	if j.Until == 0 {
		return lookEvery
	}
	return min(max(time.Duration(j.Until-now)/2, 0), lookEvery).Truncate(time.Millisecond)
}

// Keep is the keeper's process: a program calls it when it is started with
// [Spec.Keeper]. It returns when the runner is gone, and the job with it; an error says
// that no runner has started it.
func Keep() error {
	if session, err := unix.Getsid(0); err != nil || session != os.Getpid() {
		return errNoRunner
	}
	signal.Ignore(unix.SIGINT, unix.SIGTERM, unix.SIGHUP, unix.SIGQUIT) // as is sent to all processes of a service
	signal.Ignore(unix.SIGPIPE)                                         // A runner that is gone reads no report.
	var j job
	var nextLook time.Time
	var groupGone bool // A stopped runner cannot say so, and the number may become somebody else's.
	seen := tracker{self: os.Getpid()}
	buf := make([]byte, 4096)
	for rest := []byte(nil); ; {
		if groupGone = groupGone || j.Group != 0 && unix.Kill(-j.Group, 0) == unix.ESRCH; groupGone {
			j.Group = 0
		}
		if j.Name != "" && !time.Now().Before(nextLook) {
			if j.wait(monotonic()) > lookEvery/10 { // A look must not delay the end.
				seen.note(j)
			}
			nextLook = time.Now().Add(lookEvery)
		}
		wait := j.wait(monotonic())
		if !nextLook.IsZero() {
			wait = min(wait, max(time.Until(nextLook), 0)+time.Millisecond)
		}
		// What was told is read before the time is believed to be over.
		n, err := unix.Poll([]unix.PollFd{{Fd: 0, Events: unix.POLLIN}}, int(wait.Milliseconds()))
		if err == nil && n == 0 && wait == 0 {
			j.end(seen, false)
			j.Until, j.Group = 0, 0 // the number may become somebody else's
		}
		if err != nil || n == 0 {
			continue // interrupted, or done
		}
		switch n, err = unix.Read(0, buf); {
		case err == unix.EINTR || err == unix.EAGAIN:
		case err != nil || n == 0:
			j.end(seen, true)
			return nil
		default:
			rest = append(rest, buf[:n]...)
			if end := bytes.LastIndexByte(rest, '\n'); end >= 0 {
				last := rest[bytes.LastIndexByte(rest[:end], '\n')+1 : end]
				if json.Unmarshal(last, &j) != nil {
					return errNoRunner
				}
				rest = rest[end+1:]
			}
		}
	}
}

// end kills everybody of the job, in rounds until nobody new appears for some time: in one
// look a process can slip away whose parent ends, or that is about to become another
// program and has no environment for a moment. Gone says that the runner is.
func (j job) end(seen tracker, gone bool) {
	if j.Name == "" {
		return // nothing was begun
	}
	killed, reported, quiet := make(map[int]bool), false, 0
	var k killer
	defer k.pending.Wait()
	k.findSudos(seen.known) // The group may be killed before the next look.
	kill := func(list []process) {
		k.findSudos(list)
		deadline := j.sudoDeadline(monotonic())
		for _, p := range list {
			if !killed[p.pid] {
				quiet = 0
			}
			if !reported && unix.Kill(p.pid, 0) == nil { // On macOS, a group of zombies refuses signals.
				_, _ = unix.Write(1, []byte{'\n'})
				reported = true
			}
			killed[p.pid] = true
			k.kill(p, deadline)
		}
	}
	seen.killKnown(&j, gone, kill)
	for ; quiet < 20; time.Sleep(time.Millisecond) {
		parent := os.Getppid()
		quiet++
		kill(seen.survey(j, parent))
		// A runner that dies loses its files first and then its children, us among
		// them. Whatever was in between is found at the new parent.
		if os.Getppid() != parent || gone && parent == j.Runner {
			quiet = 0
		}
	}
}

// newJob returns a job, and what names it in the environment.
func newJob(now time.Time, t *tree) (job, string) {
	name, entry := nameJob(now.UnixNano())
	session, _ := unix.Getsid(0)                           // It cannot fail for the caller.
	onlyChild := len(t.strangers) == 0 && os.Getpid() != 1 // Process 1 adopts everybody's orphans.
	return job{
		Runner: os.Getpid(), Name: name, Session: session, OnlyChild: onlyChild,
		Starting: true, RunnerGroup: syscall.Getpgrp(),
	}, entry
}
