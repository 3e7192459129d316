//go:build !windows

package command

import (
	"os"
	"slices"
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
