package command

import (
	"os"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"
)

// This file finds processes by their numbers, including those that /proc hides. With hidepid, or
// systemd's ProtectProc, users cannot see even their own processes if those have a file capability
// or forbid tracing. But a visible parent still lists such a child, and system calls accept its number.

// lookUp returns the process with the given number. The parent of a hidden process is 0.
func lookUp(pid int) (process, bool) {
	buf := make([]byte, statSize)
	if p, ok := readStat("/proc/"+strconv.Itoa(pid)+"/stat", buf); ok {
		return p.withThread(buf), true
	}
	session, sessionErr := unix.Getsid(pid) // first, so that setsid cannot put the old group into a new session
	group, groupErr := unix.Getpgid(pid)
	// A hidden process counts as stopped, because nobody could see SIGSTOP take effect.
	p := process{pid: pid, thread: pid, group: group, session: session, hidden: true, stopped: true}
	if fd, err := unix.PidfdOpen(pid, 0); err == nil {
		defer unix.Close(fd)
		ready, _ := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0)
		p.dead = ready > 0
	}
	return p, groupErr == nil && sessionErr == nil
}

// lives reports whether a process that was seen earlier has not ended yet.
func (p process) lives() bool {
	now, ok := lookUp(p.pid)
	return ok && !now.dead && now.identity() == p.identity()
}

// startOf returns when a process was started, or 0 if that is unknown.
func startOf(pid int) uint64 {
	p, _ := lookUp(pid)
	return p.started
}

// parentOf returns the parent of a process, or 0 if it has none or that is unknown.
func parentOf(pid int) int {
	p, _ := lookUp(pid)
	return p.parent
}

func startsDiffer(a, b uint64) bool { return a != 0 && b != 0 && a != b }

// groupMembers returns the leader of a group and its visible members. Group 0 has none.
func groupMembers(group int) (found []process) {
	if group == 0 {
		return nil
	}
	others := slices.DeleteFunc(listedPIDs(), func(pid int) bool {
		in, _ := unix.Getpgid(pid)
		return in != group || pid == group
	})
	for _, pid := range append(others, group) {
		if p, ok := lookUp(pid); ok && p.group == group {
			found = append(found, p)
		}
	}
	return found
}

// walk returns the given processes, and the descendants that the kernel's lists of children lead to.
func walk(roots []int) (found []process) {
	seen, parents := make(map[int]bool), make(map[int]int)
	for queue := slices.Clone(roots); len(queue) > 0; queue = queue[1:] {
		if seen[queue[0]] {
			continue
		}
		seen[queue[0]] = true
		if p, ok := lookUp(queue[0]); ok {
			found = append(found, p)
			for _, child := range childrenOf("/proc/" + strconv.Itoa(p.pid)) {
				queue, parents[child] = append(queue, child), p.pid
			}
		}
	}
	for i, p := range found {
		if p.hidden {
			found[i].parent = parents[p.pid]
		}
	}
	return found
}

// descendants returns at least the given processes and their descendants. It reads all of /proc only
// if the kernel has no lists of children.
func descendants(roots []int) []process {
	if _, err := os.Stat("/proc/thread-self/children"); err != nil {
		return processesWithHidden(roots...)
	}
	return walk(roots)
}

// processesWithHidden lists the machine's visible processes, and the hidden ones that walk finds.
func processesWithHidden(roots ...int) []process {
	near, all := walk(roots), processes()
	for _, p := range near {
		if p.hidden && !slices.ContainsFunc(all, func(seen process) bool { return seen.pid == p.pid }) {
			all = append(all, p)
		}
	}
	return all
}

// handles maps the numbers of hidden processes to pidfds. Their start times are unknown, so only a
// pidfd distinguishes them from later processes with the same numbers. Linux has pidfds since 5.3.
type handles map[int]int

func (h *handles) addHidden(list []process) {
	if *h == nil {
		*h = make(handles)
	}
	for _, p := range list {
		if _, has := (*h)[p.pid]; p.hidden && !has {
			if fd, err := unix.PidfdOpen(p.pid, 0); err == nil {
				(*h)[p.pid] = fd
			}
		}
	}
}

// dropEnded forgets the processes whose numbers are free again.
func (h *handles) dropEnded() {
	for pid, fd := range *h {
		if err := unix.PidfdSendSignal(fd, 0, nil, 0); err != nil && err != unix.EPERM {
			_ = unix.Close(fd)
			delete(*h, pid)
		}
	}
}
