package main

import (
	"slices"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// cpuClock returns a function that reads the CPU time of the servers and of their present children.
// PostgreSQL has a child for each client, whose time is too short for the ticks that /proc counts.
func (list servers) cpuClock() (func() time.Duration, error) {
	all, err := procfs.AllProcs()
	if err != nil {
		return nil, err
	}
	isServer := func(pid int) bool {
		return slices.ContainsFunc(list, func(p *process) bool { return p.cmd.Process.Pid == pid })
	}
	used := map[int]time.Duration{}
	for _, p := range all {
		stat, err := p.Stat()
		if err == nil && (isServer(stat.PID) || isServer(stat.PPID)) {
			used[p.PID] = 0
		}
	}

	return func() (sum time.Duration) {
		for pid := range used {
			var t unix.Timespec
			if err := unix.ClockGettime(cpuClockID(pid), &t); err == nil { // A process that has ended keeps its last time.
				used[pid] = time.Duration(t.Nano())
			}
			sum += used[pid]
		}
		return sum
	}, nil
}

// cpuClockID is clock_getcpuclockid(3), which package unix lacks.
func cpuClockID(pid int) int32 {
	const schedulerClock = 2
	return int32(^pid<<3 | schedulerClock)
}
