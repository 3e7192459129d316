//go:build !windows

package command

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
)

// Inside reports whether this process descends from the command of another process, which has called Run.
func Inside(runner int) bool {
	line := lineage(os.Getpid())
	return slices.Contains(line[1:], runner) || leftBy(runner, line)
}

// lineage lists a process and its ancestors, as far as they can be seen.
func lineage(pid int) []int {
	var list []int
	for ; pid > 0 && !slices.Contains(list, pid); pid = parentOf(pid) {
		list = append(list, pid)
	}
	return list
}

// parentOf returns the parent of a process; 0 if it has none, or that cannot be told.
func parentOf(pid int) int {
	// PID (NAME) STATE PARENT ..., and the name may have blanks and parentheses.
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
	if err != nil || len(fields) < 2 { // not on Linux
		stat, _ = exec.Command("ps", "-o", "ppid=", "-p", strconv.Itoa(pid)).Output()
		fields = [][]byte{nil, bytes.TrimSpace(stat)}
	}
	parent, _ := strconv.Atoi(string(fields[1]))
	return parent
}
